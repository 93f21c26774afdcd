/** Profiles with the server and the `halod` of the last release. */
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t from 'tap';
import { LAST_RELEASE, testWithRelease } from '../../apps/server/fixtures/released-build.js';
import { STARTER } from '../../fixtures/hooks/starter.js';
import { matches } from '../../fixtures/match.js';
import { run } from '../../fixtures/programs/child.js';
import { HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';
import { programPath } from '../../fixtures/programs/new-setup.js';

testWithRelease(t, LAST_RELEASE, 'each halod works with each server', async (t, oldServer) => {
  const home = t.testdir({
    policy: {
      ...STARTER,
      'profiles.yaml': 'versions: {v1: {base: {claude-code: {model: opus}}}}',
    },
  });
  const installation = newInstallation();
  const storage = ['--data-dir', join(installation.directory, 'data')];
  const options = ['--policy-dir', join(home, 'policy')];
  const oldHalod = join(dirname(oldServer), 'halod.js');
  const newHalod = programPath('halod');
  const halod = async (program: string, ...args: string[]): Promise<string> => {
    const options = { cwd: home, env: { HOME: home } };
    const { code, out, err } = await run(process.execPath, [program, ...args], options);
    t.equal(code, 0, `halod ${args.join(' ')}: ${err}`);
    return out;
  };
  let server = await HaloServer.start(installation, storage, options);
  t.teardown(() => server.stop('SIGKILL'));
  const restart = async (program?: string): Promise<void> => {
    await server.stop('SIGTERM');
    server = await HaloServer.start(installation, storage, options, program);
    const file = join(home, '.halod/device.json');
    const identity = JSON.parse(readFileSync(file, 'utf8'));
    writeFileSync(file, JSON.stringify({ ...identity, url: server.url }));
  };
  const states = async () => (await server.admin('GET', '/api/v1/fleet/profiles')).json.states;
  const created = await server.admin('POST', '/api/v1/enrollment-tokens', { user: 'ann' });
  writeFileSync(join(home, 'token'), created.json.token);

  await halod(oldHalod, 'enroll', '--url', server.url, '--token-file', 'token');
  await halod(oldHalod, 'run', '--once');
  matches(t, await states(), { current: 1 });
  await halod(newHalod, 'run', '--once');
  matches(t, await states(), { current: 1 });

  await restart(oldServer);
  await halod(newHalod, 'run', '--once');
  matches(t, await halod(newHalod, 'profile'), /model: "opus"/);
  await halod(oldHalod, 'run', '--once');

  await restart();
  await halod(newHalod, 'run', '--once');
  matches(t, await states(), { current: 1 });
});
