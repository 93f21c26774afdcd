/** `halo init --check` and `--update` on the setups of releases before the last one. */
import { writeFileSync } from 'node:fs';
import t from 'tap';
import { matches } from '#test/fixtures/match.js';
import {
  RELEASE_1_0,
  RELEASE_1_1,
  RELEASE_1_2,
  RELEASE_1_3,
  RELEASE_1_4,
  RELEASE_1_5,
  RELEASE_1_6,
  RELEASE_1_7,
  testWithRelease,
} from '../server/fixtures/released-build.js';
import { DOMAIN } from './fixtures/checked-setup.js';
import { checkUpdate, releasedSetup } from './fixtures/released-setup.js';

testWithRelease(
  t,
  [RELEASE_1_6, RELEASE_1_5, RELEASE_1_4, RELEASE_1_3, RELEASE_1_2, RELEASE_1_1, RELEASE_1_0],
  'a setup is updated, and keeps its own rule',
  (t, program) => checkUpdate(t, releasedSetup(t, program)),
);

testWithRelease(t, RELEASE_1_7, 'the changed defaults are reported', async (t, program) => {
  const setup = releasedSetup(t, program);
  matches(t, await setup.steps(), [
    /hideSecrets/,
    /HALO_AUDIT_ARCHIVE_AFTER/,
    /^policy: \d+ starter rules? to update$/,
  ]);
  await checkUpdate(t, setup);
});

testWithRelease(t, RELEASE_1_4, 'the faults of its services are reported', async (t, program) => {
  const setup = releasedSetup(t, program, ...DOMAIN);
  const ofServices = async () =>
    (await setup.steps()).filter((one) => /^(systemd|compose|data)/.test(one));
  const found = await ofServices();
  for (const fault of [
    'systemd/halos.service: outdated ReadWritePaths',
    'systemd/halos-policy.service: outdated ExecStartPre',
    'systemd/halos-backup.timer: missing file',
    'systemd/docker.conf: missing file',
    'compose.yaml: missing services.caddy.stop_grace_period',
    'compose.yaml: outdated services.caddy.volumes',
    'compose.yaml: missing services.caddy.logging',
    'compose.yaml: missing services.halos.logging',
  ]) {
    t.ok(found.includes(fault), fault);
  }
  for (const name of new Set(found.map((one) => one.split(':')[0] ?? ''))) {
    writeFileSync(setup.path(name), (await setup.run('--check', '--print', name)).out);
  }
  t.strictSame(await ofServices(), [], 'with the printed files');
});
