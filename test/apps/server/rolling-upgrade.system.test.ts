/** The last release serves next to this build, and can return. */
import t from 'tap';
import { RELEASE_1_1, testWithRelease } from './fixtures/released-build.js';
import { upgrade } from './fixtures/rolling-upgrade.js';

testWithRelease(t, RELEASE_1_1, 'a rolling upgrade and rollback keep revocations', (t, released) =>
  upgrade(t, released, true),
);
