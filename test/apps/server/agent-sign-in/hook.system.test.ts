/** The settings and the hook of a coding agent's own sign-in. */
import { hash } from 'node:crypto';
import t from 'tap';
import { canonicalJson } from '#audit/format/canonical-json.js';
import {
  guardTagIn,
  guardTagOf,
  hasWholeGuard,
  placeholderOf,
} from '#coding-agents/hooks/secret-placeholder.js';
import { eventOf, fetchSettings, refresh, SignedIn } from '#test/fixtures/agents/sign-in.js';
import { PUBLIC_URL } from '#test/fixtures/agents/site.js';
import { matches } from '#test/fixtures/match.js';
import { allChained } from '#test/fixtures/programs/halo-cluster.js';
import { eventually } from '#test/fixtures/programs/halo-server.js';
import { startSite, WHY, WITHIN_MS } from './site.js';

const MEBIBYTE = 1024 * 1024;
const PROFILES = `
versions:
  first:
    base:
      claude-code:
        permissions: {deny: [WebFetch]}
        sandbox: {enabled: true}
        requiredMinimumVersion: 2.1.100
        hooks: {PreToolUse: [{hooks: [{type: command, command: lint}]}]}
`;

const site = await startSite(t, 'postgres', { 'profiles.yaml': PROFILES });
const { one, two, cluster, reviewer } = site;
const ann = await SignedIn.through(one, await reviewer('ann'));
const write = (content: string) => eventOf('Write', { file_path: '/Users/ann/shop/a', content });
const denial = (reason: RegExp) => ({ status: 200, decision: 'deny', reason });

t.test('the settings have the profile and the hook, under the client’s checksum', async (t) => {
  const response = await fetchSettings(two, ann.accessToken);
  const { settings, checksum }: any = await response.json();
  t.equal(checksum, `sha256:${hash('sha256', canonicalJson(settings))}`);
  const hook = {
    type: 'command',
    shell: 'bash',
    command: ann.hook.command,
    statusMessage: `Halos may wait for an approver (${PUBLIC_URL}/console/waiting)`,
    timeout: 354,
    onFailure: 'block',
  };
  t.equal(ann.hookUrl, `${PUBLIC_URL}/managed/hook`);
  t.notMatch(hook.command, 'halo_hook_', 'Claude Code shows a failed command to the model');
  t.strictSame(settings, {
    halosHookSecret: ann.hookSecret,
    managedSourcesBehavior: 'merge',
    permissions: { deny: ['Read(~/.claude/remote-settings.json)', 'WebFetch'] },
    sandbox: { enabled: true, autoAllowBashIfSandboxed: false },
    requiredMinimumVersion: '2.1.295',
    env: { CLAUDE_CODE_GATEWAY_HINT_HEADERS: '1', CLAUDE_CODE_SHELL_PREFIX: '' },
    hooks: {
      PreToolUse: [
        { matcher: '*', hooks: [hook] },
        { hooks: [{ type: 'command', command: 'lint' }] },
      ],
    },
  });
  const known = { 'if-none-match': `"${checksum}"` };
  t.equal((await fetchSettings(one, ann.accessToken, known)).status, 304);
  t.equal(guardTagIn(ann.accessToken), guardTagOf(PUBLIC_URL));
});

t.test('only a client that is too old gets the hook’s minimum version', async (t) => {
  const minimumFor = async (version: string) => {
    const headers = { 'user-agent': `claude-code/${version}` };
    const { settings }: any = await (await fetchSettings(one, ann.accessToken, headers)).json();
    return settings.requiredMinimumVersion;
  };
  t.equal(await minimumFor('2.1.294'), '2.1.295');
  t.equal(await minimumFor('2.1.295'), '2.1.100', 'the profile’s own minimum stays');
});

t.test('the hook allows, asks and denies as halod does', async (t) => {
  matches(t, await ann.bash(one, 'npm test'), { decision: 'allow' });
  matches(t, await ann.bash(two, 'git push --force origin main'), { decision: 'ask' });
  const printMode = { headers: { 'x-halo-client': 'sdk-cli' } };
  const unasked = await ann.bash(two, 'git push --force origin main', printMode);
  matches(t, unasked, denial(/\/console\/confirm\//));
  for (const path of ['~/.ssh/id_rsa', '/Users/ann/.claude/remote-settings.json']) {
    matches(t, await ann.bash(one, `cat ${path}`), denial(/protect-credentials/));
  }
  const placeholder = placeholderOf('token', guardTagOf(PUBLIC_URL));
  matches(t, await ann.send(one, write(placeholder)), denial(/placeholder of a hidden secret/));
});

t.test('a call waits for its approver, and is withdrawn when its client leaves', async (t) => {
  for (const [answer, decision] of Object.entries({ approve: 'allow', deny: 'deny' })) {
    const waiting = ann.bash(two, `deploy --then ${answer}`);
    await one.admin('POST', `/api/v1/decisions/${await site.waitingRef()}/${answer}`, WHY);
    matches(t, await waiting, { decision });
  }
  const leaving = new AbortController();
  const left = ann.bash(two, 'deploy', { signal: leaving.signal }).catch(() => undefined);
  const path = `/api/v1/decisions/${await site.waitingRef()}`;
  leaving.abort();
  await left;
  const isWithdrawn = async () =>
    (await one.admin('GET', path)).json.approval.status === 'withdrawn';
  await eventually(isWithdrawn, WITHIN_MS, 'the withdrawal');
});

t.test('the attempts of a call share one request and one approval', async (t) => {
  const attempt = (server: typeof one, query: string) =>
    ann.bash(server, 'deploy --twice', { query });
  const pending = { status: 202, decision: 'deny', reason: /still pending/ };
  for (const server of [one, two]) matches(t, await attempt(server, 'id=a&wait=0'), pending);
  await one.admin('POST', `/api/v1/decisions/${await site.waitingRef()}/approve`, WHY);
  for (const server of [one, two]) {
    matches(t, await attempt(server, 'id=a&wait=20'), { status: 200, decision: 'allow' });
  }
  matches(t, await attempt(one, 'id=b&wait=0'), pending, 'another call needs another approval');
  await one.admin('POST', `/api/v1/decisions/${await site.waitingRef()}/deny`, WHY);
});

t.test('telemetry is accepted, reported on the overview, and not stored', async (t) => {
  const problems = async () =>
    (await one.admin('GET', '/api/v1/overview')).json.problems.filter(
      ({ code }: any) => code === 'telemetry_discarded',
    );
  t.strictSame(await problems(), []);
  for (const signal of ['logs', 'metrics', 'traces']) {
    const headers = {
      authorization: `Bearer ${ann.accessToken}`,
      'content-type': 'application/x-protobuf',
    };
    const sent = { method: 'POST', headers, body: 'the-confidential-prompt' };
    t.equal((await fetch(`${two.url}/v1/${signal}`, sent)).status, 200);
  }
  // A server keeps its overview for a second.
  await eventually(async () => (await problems()).length > 0, WITHIN_MS, 'the problem');
  matches(t, await problems(), [{ detail: /came from ann/ }]);
});

t.test('a kill during the wait wins over the approval', async (t) => {
  const bob = await SignedIn.through(one, await reviewer('bob'));
  const waiting = bob.bash(two, 'deploy');
  const ref = await site.waitingRef();
  await one.admin('PUT', `/api/v1/kill-list/device/${bob.device}`, WHY);
  await one.admin('POST', `/api/v1/decisions/${ref}/approve`, WHY);
  matches(t, await waiting, { status: 200, decision: 'deny' });
});

t.test('a write’s content is neither stored nor logged', async (t) => {
  const content = 'the-confidential-plan '.repeat(MEBIBYTE / 4);
  matches(t, await ann.send(one, write(content)), { decision: 'allow' });
  const edit = { file_path: '/etc/hosts', old_string: 'a', new_string: 'the-confidential-plan' };
  t.not((await ann.send(one, eventOf('Edit', edit))).decision, 'allow');
  await ann.send(one, `{"tool_input": the-confidential-plan`);
  await allChained(cluster!);
  const { sql } = cluster!.database;
  const tables = await sql(`SELECT tablename FROM pg_tables WHERE tablename LIKE 'halo%'`);
  const holding = async (text: string): Promise<number> => {
    let found = 0;
    for (const { tablename } of tables) {
      found += (await sql(`SELECT 1 FROM ${tablename} one WHERE one::text LIKE '%${text}%'`))
        .length;
    }
    return found;
  };
  t.ok(await holding(' bytes, hmac:'), 'its size and an HMAC are recorded');
  for (const text of ['confidential', hash('sha256', content), ann.hookSecret, ann.refreshToken]) {
    t.equal(await holding(text), 0);
    t.notOk(one.output.includes(text));
  }
});

t.test(
  'if an outage allows calls, every rejection is still a denial with status 200',
  async (t) => {
    await site.change('halos.yaml', 'agents: {actAsUser: true}\nhooks: {onOutage: allow}');
    const cleo = await SignedIn.through(one, await reviewer('cleo'));
    t.equal(cleo.hook.onFailure, 'block');
    t.ok(hasWholeGuard(cleo.accessToken), 'its secrets are hidden');
    matches(t, await cleo.bash(two, 'deploy', { query: 'wait=0' }), denial(/still pending/));
    await one.admin('POST', `/api/v1/decisions/${await site.waitingRef()}/deny`, WHY);
    matches(t, await cleo.send(two, write('a'.repeat(17 * MEBIBYTE))), denial(/body_too_large/));
    for (const event of ['', '[]', '{}', JSON.stringify(eventOf('Bash', { command: 1 }))]) {
      matches(t, await cleo.send(two, event), denial(/cannot evaluate/));
    }
    const badSession = { ...eventOf('Bash', { command: 'ls' }), session_id: 'a b' };
    matches(t, await cleo.send(two, badSession), denial(/its session is invalid/));
    await one.admin('PUT', '/api/v1/kill-list/user/cleo', WHY);
    matches(t, await cleo.bash(two, 'ls'), denial(/kill list/));
    await one.admin('DELETE', '/api/v1/kill-list/user/cleo');
    matches(t, await cleo.bash(two, 'ls'), { decision: 'allow' });
    await one.admin('POST', `/api/v1/devices/${cleo.device}/revoke`, WHY);
    matches(t, await cleo.bash(two, 'ls'), denial(/revoked.*\/login/));
    const as = (authorization: string) => cleo.bash(two, 'ls', { headers: { authorization } });
    matches(t, await as(''), denial(/credential_missing/));
    const guesses = [];
    for (let count = 0; count < 12; count += 1)
      guesses.push(await as(`Bearer halo_hook_${'0'.repeat(49)}`));
    matches(t, guesses[0], denial(/device_unknown/));
    matches(t, guesses.at(-1), denial(/too_many_failures/));
  },
);

t.test('observe mode allows an event that it cannot read, except for a kill', async (t) => {
  await site.change('halos.yaml', 'agents: {actAsUser: true}\nhooks: {mode: observe}');
  const badSession = { ...eventOf('Bash', { command: 'ls' }), session_id: 'a b' };
  for (const event of ['[]', badSession])
    matches(t, await ann.send(two, event), { decision: 'allow' });
  await one.admin('PUT', '/api/v1/kill-list/agent/claude-code', WHY);
  matches(t, await ann.send(two, badSession), denial(/lift a kill/));
  await one.admin('DELETE', '/api/v1/kill-list/agent/claude-code');
  await site.change('halos.yaml', 'agents: {actAsUser: true}');
});

t.test(
  'a sign-in without its hook is reported, and has no guard until the hook runs',
  async (t) => {
    const { token } = await one.createGateway('edge');
    const dan = await SignedIn.through(one, await reviewer('dan'));
    const body = {
      device: dan.device,
      user: 'dan',
      agent: 'claude-code',
      session: 'a',
      withinMs: 9,
    };
    await one.call('POST', '/api/v1/hooks/checks', { token, body });
    const { problems } = (await one.admin('GET', '/api/v1/overview')).json;
    const missing = problems.filter(({ code }: any) => code === 'hook_missing');
    matches(t, missing, [{ nextStep: /^Ask the user to restart claude-code/ }]);
    const tag = async () => guardTagIn((await refresh(two, dan.refreshToken)).json.access_token);
    t.equal(await tag(), undefined);
    await dan.bash(two, 'ls');
    t.equal(await tag(), guardTagOf(PUBLIC_URL));
  },
);

t.test('a shutdown ends a wait with a denial, and keeps its approval', async (t) => {
  const waiting = ann.bash(two, 'deploy --later');
  const ref = await site.waitingRef();
  await two.stop();
  matches(t, await waiting, denial(/still pending/));
  await one.admin('POST', `/api/v1/decisions/${ref}/approve`, WHY);
  matches(t, await ann.bash(one, 'deploy --later'), { decision: 'allow' });
});
