/** A release without identity binding and agent tokens runs next to this build, and can return. */
import t from 'tap';
import { RELEASE_BEFORE_BINDINGS, testWithRelease } from './fixtures/released-build.js';
import { upgrade } from './fixtures/rolling-upgrade.js';

testWithRelease(
  t,
  RELEASE_BEFORE_BINDINGS,
  'a rolling upgrade and rollback keep revocations',
  (t, released) => upgrade(t, released, false),
);
