/** `halo init --check` on a setup that an earlier release wrote. */
import { spawnSync } from 'node:child_process';
import { chownSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t from 'tap';
import { starterFiles } from '#apps/halo/init/policy-files.js';
import { runHalo } from '#apps/halo/program.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';
import {
  LAST_RELEASE,
  RELEASE_1_0,
  RELEASE_1_1,
  RELEASE_1_2,
  RELEASE_1_3,
  RELEASE_1_4,
  RELEASE_1_5,
  testWithRelease,
} from '../server/fixtures/released-build.js';
import { DOMAIN, Setup } from './fixtures/checked-setup.js';

testWithRelease(t, RELEASE_1_0, 'a setup from 1.0 learns what it lacks', async (t, program) => {
  const setup = new Setup(t);
  const halo = join(dirname(program), 'halo.js');
  const init = [halo, 'init', setup.directory, '--provider', 'anthropic', ...DOMAIN];
  t.equal(spawnSync(process.execPath, init).status, 0);
  const missing = await setup.missing();
  const expected = [
    'server.env: HALO_SHUTDOWN_GRACE',
    'systemd/halos.service: file',
    'gateway.yaml: providers[anthropic].stallTimeout',
    'policy/audit-log.yaml: file',
  ];
  for (const one of expected) t.ok(missing.includes(one), one);
  t.match((await setup.run('--check')).out, /Without it, streams are cut after 25 seconds/);
  // Some of the rules in the new files were in hooks.cedar.
  const replaced = ['policy/hooks.cedar', 'policy/tests.yaml'];
  for (const name of new Set([...missing.map((one) => one.split(':')[0] ?? ''), ...replaced])) {
    const { out } = await setup.run('--check', '--print', name);
    mkdirSync(dirname(setup.path(name)), { recursive: true });
    writeFileSync(setup.path(name), out);
  }
  t.strictSame(await setup.missing(), [], 'with the printed files');
  t.equal((await runInProcess(runHalo, ['policy', 'test', setup.path('policy')])).exitCode, 0);
});

testWithRelease(
  t,
  [LAST_RELEASE, RELEASE_1_5, RELEASE_1_4, RELEASE_1_3, RELEASE_1_2, RELEASE_1_1],
  'every rule that has changed is outdated',
  async (t, program, release) => {
    const setup = new Setup(t);
    const halo = join(dirname(program), 'halo.js');
    const init = [halo, 'init', setup.directory, '--provider', 'anthropic'];
    t.equal(spawnSync(process.execPath, init).status, 0);
    const released = rulesIn([...setup.files()]);
    const changed = [...rulesIn(starterFiles())]
      .filter(([id, text]) => (released.get(id) ?? text) !== text)
      .map(([id]) => id);
    const { out } = await setup.run('--check');
    const reported = [...out.matchAll(/: outdated (.*)/g)].map(([, id]) => id);
    t.strictSame(reported.sort(), changed.sort(), 'each needs a higher revision');
    if (release !== RELEASE_1_1) return;
    t.ok(changed.includes('confirm-lose-earlier-work'));
    t.match(out, /schema.cedarschema: missing .*unrecoverable/);
  },
);

testWithRelease(t, RELEASE_1_4, 'the faults of its services are reported', async (t, program) => {
  const setup = new Setup(t);
  const halo = join(dirname(program), 'halo.js');
  const init = [halo, 'init', setup.directory, '--provider', 'anthropic', ...DOMAIN];
  t.equal(spawnSync(process.execPath, init).status, 0);
  const ofServices = async () =>
    (await setup.missing()).filter((one) => /^(systemd|compose|data)/.test(one));
  const found = await ofServices();
  for (const fault of [
    'systemd/halos.service: ReadWritePaths',
    'systemd/halos-policy.service: ExecStartPre',
    'systemd/halos-backup.timer: file',
    'systemd/docker.conf: file',
    'compose.yaml: services.caddy.stop_grace_period',
    'compose.yaml: services.caddy.volumes',
    'compose.yaml: services.caddy.logging',
    'compose.yaml: services.halos.logging',
  ]) {
    t.ok(found.includes(fault), fault);
  }
  for (const name of new Set(found.map((one) => one.split(':')[0] ?? ''))) {
    writeFileSync(setup.path(name), (await setup.run('--check', '--print', name)).out);
  }
  t.strictSame(await ofServices(), [], 'with the printed files');
});

const skip = process.getuid?.() !== 0 && 'only root can change an owner';
t.test('services and data that differ from the setup’s owner are reported', { skip }, async (t) => {
  const setup = await new Setup(t).init(...DOMAIN);
  mkdirSync(setup.path('data'));
  chownSync(setup.path('secrets'), 65_534, 65_534);
  chownSync(setup.path('data'), 1, 1);
  t.strictSame(await setup.missing(), [
    'systemd/halos.service: User',
    'systemd/halos-policy.service: User',
    'systemd/halos-backup.service: User',
    'compose.yaml: services.halos.user',
    'data/: owner',
  ]);
  t.match((await setup.run('--check', '--print', 'systemd/halos.service')).out, /^User=nobody$/m);
  t.match((await setup.run('--check', '--print', 'compose.yaml')).out, /user: "65534:/);
});

/** By ID, without comments and white space. */
function rulesIn(files: readonly (readonly [string, string])[]): Map<string, string> {
  const texts = files.flatMap(([name, text]) => (name.endsWith('.cedar') ? text : []));
  const rules = texts
    .join('\n')
    .replace(/^ *\/\/.*/gm, '')
    .replace(/\s/g, '')
    .split('@id("')
    .slice(1);
  return new Map(rules.map((rule) => [rule.slice(0, rule.indexOf('"')), rule]));
}
