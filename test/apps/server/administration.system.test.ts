/** Admin tokens and changes of configuration, on two replicas that share their files. */
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { runHalo } from '#apps/halo/program.js';
import { SETTINGS_FILES } from '#apps/server/modules.js';
import { checkPolicy } from '#policy/validation/check-policy.js';
import { TcpProxy } from '../../fixtures/http/tcp-proxy.js';
import { matches } from '../../fixtures/match.js';
import { policyFiles } from '../../fixtures/policy-files.js';
import { allChained, startReplicas } from '../../fixtures/programs/halo-cluster.js';
import { eventually, type HaloServer } from '../../fixtures/programs/halo-server.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';

const WITHIN_MS = 30_000;
const REASON = { reason: 'A test.' };
const tokenOf = (name: string): string => `the-token-of-${name}`.padEnd(40, '0');

const site = await startReplicas(0);
const { directory, tokenFile } = site.installation;
const { hostname: host, port } = new URL(site.database.url);
const proxy = await TcpProxy.start({ host, port: Number(port) });
t.teardown(() => Promise.all([proxy.stop(), site.stop()]));
const policyDir = join(directory, 'policy');
mkdirSync(policyDir);
for (const { name, text } of policyFiles()) writeFileSync(join(policyDir, name), text);
appendFileSync(
  tokenFile,
  `Bob@example.com:${tokenOf('bob')}\nbob:viewer:${tokenOf('other')}\n${tokenOf('nobody')}\n`,
);
appendFileSync(tokenFile, `O'Brien:${tokenOf('obrien')}\n`);
const options = ['--policy-dir', policyDir];
const [a, b] = await Promise.all([
  site.add(options),
  site.add(options, proxy.urlOf(site.database.url)),
]);

const use = (server: HaloServer, name: string, path = '/api/v1/me') =>
  server.call('GET', path, { token: tokenOf(name) });

async function changesOf(source: string): Promise<any[]> {
  await allChained(site);
  const { items } = (await a.admin('GET', '/api/v1/audit?kind=config.changed')).json;
  return items.map(({ data }: any) => data).filter((data: any) => data.source === source);
}

t.test('a token that is named after a deprovisioned user ends on every replica', async (t) => {
  const own = [{ name: 'Bob@example.com', role: 'admin', named: true }];
  t.strictSame((await a.admin('GET', '/api/v1/users/bob@example.com')).json.adminTokens.held, own);
  t.equal((await use(b, 'bob')).status, 200);
  const words = ['user', 'deprovision', 'bob@example.com', '--reason', 'Has left'];
  const { out } = await runInProcess(runHalo, [
    ...words,
    '--url',
    a.url,
    '--token-file',
    tokenFile,
  ]);
  const back = { token: tokenOf('bob'), body: REASON };
  matches(t, (await b.call('POST', '/api/v1/users/bob@example.com/reinstate', back)).json, {
    status: 401,
    code: 'token_holder_deprovisioned',
    detail: /--admin-token-file/,
  });
  t.match(out, /Bob@example.com: ended.*root: valid.*admin: valid and unnamed; rotate/s);
  t.equal((await use(b, 'other')).status, 200, 'a similar name is another name');
  await a.admin('POST', '/api/v1/users/admin/deprovision', REASON);
  t.equal((await use(b, 'nobody')).status, 200, 'an unnamed token has no holder');
});

t.test('killing one’s own user warns, and needs confirmation only on a terminal', async (t) => {
  const ownFile = join(directory, 'own-token');
  writeFileSync(ownFile, tokenOf('obrien'), { mode: 0o600 });
  const words = ['kill', 'user', "o'brien", '--reason', 'Stolen', '--url', a.url];
  const killOwn = (...more: string[]) =>
    runInProcess(runHalo, [...words, '--token-file', ownFile, ...more]);
  const lift = () => a.admin('DELETE', "/api/v1/kill-list/user/o'brien");

  let prompt = '';
  const declined = await runHalo([...words, '--token-file', ownFile], {
    environment: {},
    out: () => undefined,
    err: (text) => {
      prompt += text;
    },
    confirm: async () => false,
  });
  t.equal(declined, 1);
  t.match(prompt, /stops your own admin token/);
  t.equal((await use(b, 'obrien')).status, 200, 'nothing was killed');

  const killed = await killOwn();
  matches(t, killed, { exitCode: 0, err: /stopped your own admin token.*halo lift user/s });
  t.notMatch(killed.err, /unknown user/);
  const ownLift = await b.call('DELETE', "/api/v1/kill-list/user/o'brien", {
    token: tokenOf('obrien'),
  });
  matches(t, ownLift.json, { status: 401, code: 'token_holder_killed', detail: /--admin-token-f/ });
  const asRoot = (...own: string[]) =>
    runInProcess(runHalo, [...own, '--url', a.url, '--token-file', tokenFile]);
  t.match((await asRoot('user', 'show', "o'brien")).out, /O'Brien: stopped until/);
  t.notMatch((await asRoot('kill', 'list')).out, /matches nothing/);
  const byRoot = await asRoot('kill', 'user', "o'brien", '--reason', 'Stolen');
  t.notMatch(byRoot.err, /your own|unknown user/);

  await lift();
  matches(t, await killOwn('--wait'), { exitCode: 1, out: /killed.*unconfirmed/s });
  await lift();
  t.equal((await use(b, 'obrien')).status, 200);
});

t.test('a user who has only an API key is listed', async (t) => {
  const { id } = (await a.admin('POST', '/api/v1/api-keys', { user: 'kim', name: 'ci' })).json;
  const listed = async () => (await b.admin('GET', '/api/v1/users?q=kim')).json.items;
  matches(t, await listed(), [{ user: 'kim', state: 'active' }]);
  await runInProcess(runHalo, ['key', 'revoke', id, '--url', a.url, '--token-file', tokenFile]);
  t.strictSame(await listed(), []);
});

t.test('a change of the policy is recorded once, with its difference and commit', async (t) => {
  const roles = { name: 'roles.yaml', text: 'auditor: {users: [eve]}\n' };
  const { digest } = checkPolicy(policyFiles({ [roles.name]: roles.text }), SETTINGS_FILES);
  const origin = { branch: 'main', folder: '', commit: 'c0ffee', digest, checkedAtMs: Date.now() };
  writeFileSync(join(policyDir, '.origin'), JSON.stringify(origin));
  writeFileSync(join(policyDir, roles.name), roles.text);
  for (const server of [a, b]) {
    const isActive = async () =>
      (await server.admin('GET', '/v1/status')).json.policy.digest === digest;
    await eventually(isActive, WITHIN_MS, 'the new policy');
  }
  await eventually(async () => (await changesOf('policy')).length > 0, WITHIN_MS, 'the record');
  const changes = [{ setting: 'roles.yaml: auditor.users', before: null, after: 'eve' }];
  matches(t, await changesOf('policy'), [{ digest, commit: 'c0ffee', changes, omitted: 0 }]);
});

t.test('a rejected file is a problem on every replica’s overview until it is fixed', async (t) => {
  const rejected = async (): Promise<string[]> =>
    (await a.admin('GET', '/api/v1/overview')).json.problems
      .filter(({ code }: any) => code === 'file_rejected')
      .map(({ detail }: any) => detail);
  const files = [tokenFile, join(directory, 'database-2.url')];
  const texts = files.map((file) => readFileSync(file, 'utf8'));
  for (const file of files) writeFileSync(file, 'hunter2\n');
  await eventually(async () => (await rejected()).length === 3, WITHIN_MS, 'the problems');
  t.match((await rejected()).sort().join(), /database-2\.url.*tokens: .*line 1/);
  t.notMatch((await rejected()).join(), /hunter2/);
  for (const [at, file] of files.entries()) writeFileSync(file, texts[at]!);
  await eventually(async () => (await rejected()).length === 0, WITHIN_MS, 'their end');
  t.strictSame(await changesOf('server'), [], 'nothing has changed');
  t.equal((await changesOf('policy')).length, 1, 'and the second replica has added no record');
});

t.test('in an outage, the last known state of a token’s holder applies', async (t) => {
  proxy.refuse();
  proxy.cut();
  t.equal((await use(b, 'bob', '/v1/status')).status, 401);
  t.equal((await use(b, 'other', '/v1/status')).status, 200);
  t.equal((await use(b, 'other', '/api/v1/devices?stale=allow')).status, 200);
  await a.admin('POST', '/api/v1/users/bob@example.com/reinstate', REASON);
  t.equal((await use(a, 'bob')).status, 200);
});
