/** A setup that a release's `halo init` wrote keeps working, with its laptop and its backup. */
import { copyFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { RELEASE_1_1 } from '../apps/server/fixtures/released-build.js';
import { matches } from '../fixtures/match.js';
import { freePort } from '../fixtures/postgres/server.js';
import { NewSetup, programPath } from '../fixtures/programs/new-setup.js';
import type { Release } from './release.js';

const AGENTS = ['claude-code', 'codex'];

export async function checkSetup(t: Test, release: Release): Promise<void> {
  const setup = await NewSetup.open(t);
  // The agents' settings name the addresses and the path of `halod`, so these outlast the upgrade.
  const addresses: string[] = [];
  for (const flag of ['--listen', '--gateway-listen', '--metrics-listen'])
    addresses.push(flag, `127.0.0.1:${await freePort()}`);
  const halod = join(setup.home, 'halod.js');
  const install = (pathOf: typeof programPath): void => {
    copyFileSync(pathOf('halod'), halod);
    setup.pathOf = (name) => (name === 'halod' ? halod : pathOf(name));
  };
  install((name) => release.program(name));
  await setup.init(['anthropic', 'openai']);
  setup.moveToNoon();
  await setup.up(addresses);
  const { token } = await setup.admin('POST', '/enrollment-tokens', { user: 'ann' });
  writeFileSync(join(setup.home, 'token'), token);
  await setup.must('halod', 'enroll', '--url', setup.ready.url, '--token-file', 'token');
  const credential = await setup.must('halod', 'token');
  for (const agent of AGENTS) await setup.must('halod', 'setup', agent);
  const { key } = await setup.admin('POST', '/api-keys', { user: 'ann', name: 'notebook' });
  t.equal(await callModel(setup, key), 200);
  const spent = await setup.spent();
  await setup.admin('PUT', '/kill-list/agent/runaway', { reason: 'A test.' });
  await setup.stop();
  const hasBackups = release.isAtLeast(RELEASE_1_1);
  if (hasBackups) await setup.must('halo', 'backup', 'backup', '--with-keys');

  install(programPath);
  t.equal(await setup.must('halod', 'token'), credential, 'halod keeps its credential');
  matches(t, await setup.run('halo', 'policy', 'test', 'halos/policy'), { code: 0 });
  const checkServer = async (t: Test): Promise<void> => {
    await setup.up(addresses);
    const headers = { authorization: `Bearer ${credential.trim()}` };
    t.equal((await fetch(`${setup.ready.url}/api/v1/auth/device`, { headers })).status, 200);
    matches(t, (await setup.admin('GET', '/kill-list')).entries, [{ id: 'runaway' }]);
    t.equal(await setup.spent(), spent);
    t.equal(await callModel(setup, key), 200);
    await checkAgents(t, setup);
    await setup.stop();
  };
  await t.test('after the upgrade', checkServer);
  if (!hasBackups) return;
  rmSync(join(setup.home, 'halos'), { recursive: true });
  await setup.must('halo', 'restore', 'backup', '--accept-lost-changes');
  await t.test('after a restore on a new machine', checkServer);
}

/** Upkeep brings the settings that the release's `halod setup` wrote up to date. */
async function checkAgents(t: Test, setup: NewSetup): Promise<void> {
  await setup.must('halod', 'run', '--once');
  const status = await setup.run('halod', 'status');
  for (const agent of AGENTS)
    matches(t, status, { code: 0, out: new RegExp(`^${agent} +(ok|not yet confirmed)`, 'm') });
}

async function callModel({ ready }: NewSetup, key: string): Promise<number> {
  const messages = [{ role: 'user', content: 'Hello' }];
  const response = await fetch(`${ready.gatewayUrl}/v1/messages`, {
    method: 'POST',
    headers: { 'x-api-key': key, 'content-type': 'application/json' },
    body: JSON.stringify({ model: 'claude-sonnet-4-5', max_tokens: 100, messages }),
  });
  await response.text();
  return response.status;
}
