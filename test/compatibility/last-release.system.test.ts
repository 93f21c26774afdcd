/** The compatibility promise, against the last release. */
import t from 'tap';
import { LAST_RELEASE, testWithRelease } from '../apps/server/fixtures/released-build.js';
import { checkPromise } from './promise.js';

testWithRelease(
  t,
  LAST_RELEASE,
  'this build keeps what the release stored and offered',
  checkPromise,
);
