/** The compatibility promise, against a release of each older schema and record format. */
import t from 'tap';
import {
  RELEASE_0_1,
  RELEASE_1_0,
  RELEASE_1_1,
  RELEASE_BEFORE_MIGRATIONS,
  testWithRelease,
} from '../apps/server/fixtures/released-build.js';
import { checkPromise } from './promise.js';

testWithRelease(
  t,
  [RELEASE_1_1, RELEASE_1_0, RELEASE_0_1, RELEASE_BEFORE_MIGRATIONS],
  'this build keeps what the release stored and offered',
  checkPromise,
);
