/** An installation of any release before the last one upgrades directly, once it has stopped. */
import t from 'tap';
import {
  RELEASE_0_1,
  RELEASE_1_0,
  RELEASE_1_1,
  RELEASE_1_2,
  RELEASE_1_3,
  RELEASE_1_4,
  RELEASE_1_5,
  RELEASE_1_6,
  RELEASE_1_7,
  RELEASE_BEFORE_BINDINGS,
  RELEASE_BEFORE_MIGRATIONS,
  testWithRelease,
} from '../apps/server/fixtures/released-build.js';
import { checkStoredData } from './data/check.js';
import { Release } from './release.js';
import { checkSetup } from './setup.js';

testWithRelease(
  t,
  [
    RELEASE_1_7,
    RELEASE_1_6,
    RELEASE_1_5,
    RELEASE_1_4,
    RELEASE_1_3,
    RELEASE_1_2,
    RELEASE_1_1,
    RELEASE_1_0,
    RELEASE_0_1,
    RELEASE_BEFORE_BINDINGS,
    RELEASE_BEFORE_MIGRATIONS,
  ],
  'this build keeps what the release stored',
  async (t, server, commit) => {
    const release = await Release.open(t, server, commit);
    await t.test('its stored data opens whole', (t) => checkStoredData(t, release));
    if (!release.isAtLeast(RELEASE_1_0)) return;
    await t.test('its setup keeps working', (t) => checkSetup(t, release));
  },
);
