/** Profiles from the policy directory to devices and the gateway, on the starter setup. */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import t from 'tap';
import { runHalo } from '#apps/halo/program.js';
import { runHalod } from '#apps/halod/program.js';
import { packageVersion } from '#command-line/program/version.js';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import { matches } from '../../fixtures/match.js';
import {
  QUICK_RELEASES,
  RELEASE,
  releasesWith,
  untilProfiles,
  untilRollout,
  writePolicy,
} from '../../fixtures/profiles.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { NewSetup, programPath } from '../../fixtures/programs/new-setup.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';

const denying = (rule: string, more: object = {}) => ({
  'claude-code': { permissions: { deny: [rule] }, ...more },
});
const RULES = ['Edit', ...Array.from({ length: 8 }, (_, at) => `Read(./secret-${at})`)];
const teams = { payments: { 'claude-code': { permissions: { deny: RULES } } } };
const profiles = {
  release: RELEASE,
  pilot: ['platform'],
  enforceVersions: false,
  versions: {
    v1: { base: denying('WebSearch'), teams },
    v2: { base: denying('WebFetch', { requiredMaximumVersion: '2.1.4' }), teams },
    v3: { base: denying('Write', { enabledPlugins: { 'a@b': true } }) },
  },
};
const site = await NewSetup.init(t, ['anthropic']);
site.moveToNoon();
Object.assign(site.environment, QUICK_RELEASES);
writePolicy(site, {
  'teams.yaml': {
    teams: [
      { name: 'payments', users: ['bob'] },
      { name: 'platform', users: ['pia', 'pat', 'pam'] },
    ],
  },
  'releases.yaml': releasesWith('v1'),
  'profiles.yaml': profiles,
});
await site.up(['--listen', '127.0.0.1:0', '--gateway-listen', '127.0.0.1:0']);
await untilProfiles(site, ({ stable }) => stable === 'v1');

async function laptopOf(user: string) {
  const home = mkdtempSync(join(site.home, 'home-'));
  const { token } = await site.admin('POST', '/enrollment-tokens', { user });
  const host = {
    version: packageVersion(),
    program: () => [process.execPath, programPath('halod')],
    systemRoot: home,
    input: () => Readable.from([token]),
  };
  const environment = { HOME: home, CLAUDE_CODE_VERSION: '2.1.5' };
  const halod = (line: string, terminal = {}) =>
    runInProcess(
      (words, console) => runHalod(words, { ...console, ...terminal, environment }, host),
      [...line.split(' '), '--state-dir', join(home, '.halod')],
    );
  const settings = () => JSON.parse(readFileSync(join(home, '.claude/settings.json'), 'utf8'));
  await halod(`enroll --url ${site.ready.url} --name ${user}-laptop`);
  const { out } = await halod('setup claude-code');
  return { halod, settings, out };
}

/** More combinations of user and client version than a report has rows. */
async function recordLargeCompany(): Promise<void> {
  const { token } = await site.admin('POST', '/gateways', { name: 'others' });
  const call = { at: new Date().toISOString(), kind: 'total', outcome: 'ok', microusd: 1 };
  for (let batch = 0; batch < 20; batch += 1) {
    const records = Array.from({ length: 500 }, (_, at) => ({
      requestId: `req_${batch}_${at}`,
      user: `user-${batch}-${at % 50}`,
      client: `claude-code/2.1.${Math.floor(at / 50)}`,
      ...call,
    }));
    const response = await fetch(`${site.ready.url}/api/v1/calls`, {
      method: 'POST',
      headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
      body: JSON.stringify({ batchId: `batch-${batch}`, records }),
    });
    assert.deepEqual(await response.json(), { applied: true, refused: 0 });
  }
}

/** The status and message of a model call from that version of Claude Code. */
async function modelCall(laptop: Awaited<ReturnType<typeof laptopOf>>, version: string) {
  const { out } = await laptop.halod('token --agent claude-code --audience halo:gateway');
  site.provider.onCall = (call) => call.finish();
  const response = await fetch(`${site.ready.gatewayUrl}/v1/messages`, {
    method: 'POST',
    headers: {
      'x-api-key': out.trim(),
      'user-agent': `claude-cli/${version} (external, cli)`,
      'x-claude-code-prompt-id': crypto.randomUUID(),
    },
    body: JSON.stringify({ model: 'claude-sonnet-4-5', max_tokens: 10, messages: [] }),
  });
  return `${response.status} ${((await response.json()) as any).error?.message ?? ''}`;
}

const bob = await laptopOf('bob');

t.test('a user gets the base and the team’s additions, and sees their sources', async (t) => {
  t.match(bob.out, /profile v1 applies/);
  matches(t, bob.settings(), {
    apiKeyHelper: /halod/,
    permissions: { deny: ['WebSearch', ...RULES] },
  });
  const shown = await site.must('halo', 'profile', 'show', 'bob');
  t.match(shown, /version +v1\ndevices +bob-laptop\n/);
  t.match(shown, /deny +base +"WebSearch"\n.*deny +team payments +"Edit"\n/);
  matches(t, await site.admin('GET', '/users/bob/profile?version=v9'), {
    code: 'profile_version_unknown',
  });
  const status = await site.must('halo', 'profile', 'status', 'v2');
  t.match(status, /excluded +1 by the bounds of v2/);
  t.match(status, /bob-laptop +bob +current .*2.1.5 is newer than the maximum version, 2.1.4/);
});

t.test('on a terminal, a list of a profile is one value that wraps', async (t) => {
  const terminal = { columns: 80 };
  const server = ['--url', site.ready.url, '--token-file', site.ready.adminTokenFile];
  const shown = await runInProcess(
    (words, console) => runHalo(words, { ...console, ...terminal }),
    ['profile', 'show', 'bob', ...server],
  );
  for (const { out } of [shown, await bob.halod('profile', terminal)]) {
    t.match(out, /"Edit", "Read\(\.\/secret-0\)",/);
    t.notMatch(out, /.{81}/);
  }
});

t.test(
  'a candidate reaches the pilot, gateways can apply its bound, and it is rolled back',
  async (t) => {
    const pia = await laptopOf('pia');
    writePolicy(site, { 'releases.yaml': releasesWith('v2') });
    matches(t, await untilProfiles(site, ({ stage }) => stage !== undefined), {
      stage: { share: 0, stable: { devices: 1 }, candidate: { version: 'v2', devices: 1 } },
      items: [{ user: 'pia', state: 'behind', version: 'v1', assigned: 'v2' }],
    });
    for (const laptop of [bob, pia]) await laptop.halod('profile');
    matches(t, bob.settings().permissions.deny, ['WebSearch', ...RULES]);
    matches(t, pia.settings().permissions.deny, ['WebFetch']);
    t.equal(await modelCall(pia, '2.1.5'), '200 ');
    const { stage } = await untilProfiles(site, ({ stage }) => stage.candidate.prompts === 1);
    t.ok(stage.candidate.microusdPerPrompt > 0);
    await recordLargeCompany();
    matches(t, await site.admin('GET', '/fleet/profiles'), {
      stage: { candidate: { prompts: 1 } },
    });

    writePolicy(site, { 'profiles.yaml': { ...profiles, enforceVersions: undefined } });
    await untilProfiles(site, ({ enforceVersions }) => enforceVersions);
    t.match(await modelCall(pia, '2.1.5'), /^424 .*newer than .* Run `claude install 2.1.4`/);
    t.strictSame([await modelCall(pia, '2.1.4'), await modelCall(bob, '2.1.5')], ['200 ', '200 ']);
    t.ok((await site.spent('pia')) > 0, 'no hold stays open');

    await untilRollout(site, 'waiting', 1);
    await site.admin('POST', `/rollouts/${RELEASE}/rollback`, { reason: 'A test.' });
    t.equal(await modelCall(pia, '2.1.5'), '200 ');
    await pia.halod('profile');
    matches(t, pia.settings().permissions.deny, ['WebSearch']);
  },
);

t.test('the third user whose device rejects a candidate rolls it back', async (t) => {
  writePolicy(site, { 'releases.yaml': releasesWith('v3') });
  await untilProfiles(site, ({ stage }) => stage?.candidate.version === 'v3');
  for (const user of ['pat', 'pat', 'pat', 'pam']) {
    matches(t, (await laptopOf(user)).settings().permissions.deny, ['WebSearch']);
  }
  const isHeld = async () => {
    const { state, verdict } = await site.admin('GET', `/rollouts/${RELEASE}`);
    return state === 'waiting' && verdict?.explanation.startsWith('Devices of 2 users rejected');
  };
  await eventually(isHeld, WITHIN_MS, 'the verdict');
  matches(t, await site.admin('GET', '/fleet/profiles'), { states: { rejected: 4 } });
  await laptopOf('pia');
  const { reason } = await untilRollout(site, 'rolled_back', 1);
  t.match(reason, /3 users rejected the profile: claude-code.enabledPlugins.a@b needs consent/);
});

t.test('a second setup keeps the profile, and --undo removes everything', async (t) => {
  const laptop = await laptopOf('bob');
  const before = laptop.settings();
  await laptop.halod('setup claude-code');
  t.strictSame(laptop.settings(), before);
  await laptop.halod('setup claude-code --undo');
  t.strictSame(laptop.settings(), {});
});
