/** After a restore, `halo audit redo` reapplies the revocations made since the backup. */
import { appendFileSync, cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { runHalo } from '#apps/halo/program.js';
import { TcpProxy, targetOf } from '../../fixtures/http/tcp-proxy.js';
import { containing, matches } from '../../fixtures/match.js';
import {
  eventually,
  HaloServer,
  newInstallation,
  pause,
} from '../../fixtures/programs/halo-server.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';

const BOSS_TOKEN = 'another-token-for-tests-of-40-characters';

/** A policy directory that allows requesting a role and an exception. */
function policyFolder(parent: string): string {
  const folder = join(parent, 'policies');
  mkdirSync(folder);
  writeFileSync(
    join(folder, 'requests.yaml'),
    'requests: [{kind: role, item: viewer}, {kind: rule-exception, item: prod}]',
  );
  return folder;
}

/** Returns the request ID. */
async function giveRole(server: HaloServer, user: string): Promise<string> {
  const input = { user, kind: 'role', item: 'viewer', reason: 'r' };
  const { id } = (await server.admin('POST', '/api/v1/requests', input)).json;
  const approve = { token: BOSS_TOKEN, body: { reason: 'r' } };
  await server.call('POST', `/api/v1/requests/${id}/approve`, approve);
  return id;
}

t.test('redo reapplies from an export the changes that a restore undid', async (t) => {
  const installation = newInstallation();
  const folder = t.testdir();
  const [dataDir, backup, file] = ['data', 'backup', 'evidence.jsonl'].map((name) =>
    join(folder, name),
  ) as [string, string, string];
  appendFileSync(installation.tokenFile, `boss:${BOSS_TOKEN}\n`);
  const options = ['--data-dir', dataDir, '--policy-dir', policyFolder(folder)];
  const start = () => HaloServer.start(installation, options);
  let server = await start();
  t.teardown(() => server.stop('SIGKILL'));
  const halo = async (...words: string[]) => {
    const to = ['--url', server.url, '--token-file', installation.tokenFile];
    const { exitCode: code, out, err } = await runInProcess(runHalo, [...words, ...to]);
    return { code, out, err };
  };
  const lost = await server.enroll('ann');
  const kept = await server.enroll('bob');
  const carls = await server.enroll('carl');
  await halo('kill', 'agent', 'old', '--reason', 'r', '--yes');
  const request = await giveRole(server, 'ann');
  for (const user of ['ann', 'bob', 'carl']) {
    await halo('exception', 'grant', 'prod', '--user', user, '--reason', 'r');
  }
  const exempted = async () => (await halo('exception')).out.match(/ann|bob|carl/g);
  await server.stop();
  cpSync(dataDir, backup, { recursive: true, filter: (name) => !name.endsWith('.sock') });

  server = await start();
  await halo('devices', 'revoke', lost.id, '--reason', 'lost on a train');
  await halo('user', 'deprovision', 'carl', '--reason', 'he left');
  await halo('kill', 'agent', 'rogue', '--reason', 'leaks', '--yes');
  await halo('kill', 'agent', 'over', '--reason', 'r', '--expires-in', '1s', '--yes');
  const expired = pause(1_100);
  await halo('lift', 'agent', 'old');
  await halo('request', 'end', request, '--reason', 'a mistake');
  await halo('exception', 'end', 'prod', '--user', 'ann', '--reason', 'a mistake');
  const late = await server.enroll('dora');
  // The server revokes carl's device in the background, and the export must have that event.
  await eventually(async () => {
    const { items } = (await server.admin('GET', '/api/v1/audit?kind=device.revoked')).json;
    return items.length === 2;
  }, 30_000);
  await server.stop();
  const direct = ['--data-dir', dataDir, '--signing-key-file', installation.keyFile];
  t.equal((await runInProcess(runHalo, ['audit', 'export', '--final', file, ...direct])).err, '');
  rmSync(dataDir, { recursive: true });
  cpSync(backup, dataDir, { recursive: true });
  server = await start();
  t.equal(await server.authenticate(lost.credential), 'in', 'the restore undid the revocation');
  t.strictSame(await exempted(), ['carl', 'bob', 'ann']);
  writeFileSync(file, `\ufeff${readFileSync(file, 'utf8').replaceAll('\n', '\r\n')}`);
  await expired;
  const dry = await halo('audit', 'redo', '--dry-run', file);
  matches(t, dry.out, containing(`revoke ${lost.id}: would be done\n`));
  t.equal(await server.authenticate(lost.credential), 'in', 'nothing changed');
  writeFileSync(file, Buffer.from(readFileSync(file, 'utf8'), 'utf16le'));
  const { code, out } = await halo('audit', 'redo', file);
  t.equal(code, 0, out);
  for (const line of [
    `revoke ${lost.id}: done`,
    'deprovision carl: done',
    `${carls.id} of carl: stays revoked`,
    'kill agent/rogue: done',
    'lift agent/old: done',
    'revoke role viewer from ann: done',
    `${late.id} of dora: must enroll again`,
  ]) {
    matches(t, out, containing(`${line}\n`));
  }
  t.strictSame(await exempted(), ['bob']);
  t.notMatch(out, 'kill agent/over', 'expired kills are skipped');
  t.equal(await server.authenticate(lost.credential), 'device_revoked');
  t.equal(await server.authenticate(carls.credential), 'device_revoked');
  t.equal(await server.authenticate(kept.credential), 'in');
  t.equal((await server.admin('GET', `/api/v1/requests/${request}`)).json.status, 'ended');
  const { json } = await server.admin('GET', '/api/v1/kill-list');
  t.strictSame(
    json.entries.map(({ id }: { id: string }) => id),
    ['rogue'],
  );

  await halo('kill', 'agent', 'old', '--reason', 'after the restore', '--yes');
  const again = await halo('audit', 'redo', file);
  matches(t, again, { code: 0, out: /must enroll again/ });
  t.notMatch(again.out, /: done/, 'a second run repeats nothing');
  writeFileSync(file, 'a shopping list\n');
  matches(t, await halo('audit', 'redo', file), { code: 1, err: /line 1 .* not an audit/ });
});

t.test('redo also repeats other revocations, and lists what it cannot repeat', async (t) => {
  const installation = newInstallation();
  const folder = t.testdir();
  const file = join(folder, 'evidence.jsonl');
  const server = await HaloServer.start(installation, ['--data-dir', join(folder, 'data')]);
  t.teardown(() => server.stop('SIGKILL'));
  const to = ['--url', server.url, '--token-file', installation.tokenFile];
  // Records of targets that this server never had. A wrong route or body would be a failure.
  const uuid = '00000000-0000-7000-8000-000000000000';
  const gone = 'is not there any more';
  const others = [
    ['agent-token.revoked', { jti: `agt_${uuid}` }, 'done'],
    ['mandate.revoked', { mandate: `mdt_${uuid}` }, gone],
    ['decision.withdrawn', { decision: `ev_${uuid}` }, gone],
    ['session.ended', { session: `ses_${uuid}`, user: 'ann' }, gone],
    ['user.relinked', { user: 'ann' }, 'must be relinked again'],
    ['directory-group.deleted', { id: 'g', group: 'ops' }, 'must be provisioned again'],
  ] as const;
  const lines = others.map(([kind, data]) =>
    JSON.stringify({ ref: `ev_${uuid}`, kind, data: { ...data, reason: 'r' } }),
  );
  writeFileSync(file, lines.join('\n'));
  const outcomes = (await runInProcess(runHalo, ['audit', 'redo', file, ...to])).out.split('\n');
  for (const [at, [kind, , outcome]] of others.entries())
    matches(t, outcomes[at], containing(outcome), kind);
  const revocations = (await server.admin('GET', '/api/v1/revocations')).json.items;
  matches(t, revocations, [{ jti: `agt_${uuid}` }]);
});

t.test('redo completes although it deprovisions the holder of its own token', async (t) => {
  const installation = newInstallation();
  const { directory, tokenFile } = installation;
  const dataDir = join(directory, 'data');
  const backup = join(directory, 'backup');
  appendFileSync(tokenFile, `carl:${BOSS_TOKEN}-carl\nboss:${BOSS_TOKEN}\n`);
  let server = await HaloServer.start(installation, ['--data-dir', dataDir]);
  t.teardown(() => server.stop('SIGKILL'));
  await server.stop();
  cpSync(dataDir, backup, { recursive: true, filter: (name) => !name.endsWith('.sock') });
  server = await HaloServer.start(installation, ['--data-dir', dataDir]);
  for (const user of ['root', 'carl']) {
    const call = { token: BOSS_TOKEN, body: { reason: 'Has left' } };
    await server.call('POST', `/api/v1/users/${user}/deprovision`, call);
  }
  await server.stop();
  const file = join(directory, 'evidence.jsonl');
  const direct = ['--data-dir', dataDir, '--signing-key-file', installation.keyFile];
  await runInProcess(runHalo, ['audit', 'export', '--final', file, ...direct]);
  server = await HaloServer.start(installation, ['--data-dir', backup]);
  const redo = () =>
    runInProcess(runHalo, ['audit', 'redo', file, '--url', server.url, '--token-file', tokenFile]);
  matches(t, await redo(), { exitCode: 0, out: /carl: done\ndeprovision root: done/ });
  matches(t, await redo(), { exitCode: 0, out: /Nothing to redo/, err: /using the token boss/ });
});

t.test('redo completes although it kills the holder of its own token', async (t) => {
  const installation = newInstallation();
  const { directory, tokenFile } = installation;
  const users = ['ann', 'bob', 'cy', 'di', 'ed'];
  const lineOf = (user: string) => `${user}:${BOSS_TOKEN}-${user}\n`;
  appendFileSync(tokenFile, users.map(lineOf).join(''));
  const server = await HaloServer.start(installation, ['--data-dir', join(directory, 'data')]);
  t.teardown(() => server.stop('SIGKILL'));
  const codeOf = async (user: string) =>
    (await server.call('GET', '/api/v1/me', { token: `${BOSS_TOKEN}-${user}` })).json.code;
  const kill = (id: string, expiresAt?: string) =>
    ['kill-list.killed', { target: { kind: 'user', id }, expiresAt }] as const;
  const lift = (id: string) => ['kill-list.lifted', { target: { kind: 'user', id } }] as const;
  let events = 0;
  /** Repeats the changes with a token file that has these users' tokens. */
  const redo = (holders: string[], ...changes: (readonly [string, object])[]) => {
    const lines = changes.map(([kind, data]) => {
      events += 1;
      const ref = `ev_00000000-0000-7000-8000-${String(events).padStart(12, '0')}`;
      return JSON.stringify({ ref, kind, data: { reason: 'r', ...data } });
    });
    const file = join(directory, 'evidence.jsonl');
    const ownFile = join(directory, 'own-tokens');
    writeFileSync(file, lines.join('\n'));
    writeFileSync(ownFile, holders.map(lineOf).join(''), { mode: 0o600 });
    const to = ['--url', server.url, '--token-file', ownFile];
    return runInProcess(runHalo, ['audit', 'redo', file, '--accept-lost-changes', ...to]);
  };

  const last = await redo(['ann'], kill('ann'), kill('x'));
  matches(t, last, { exitCode: 0, out: /user\/x: done\nkill user\/ann: done/ });
  t.equal(await codeOf('ann'), 'token_holder_killed');
  matches(t, await redo(['ann', 'ed'], kill('y')), { out: /y: done/, err: /using the token ed/ });

  const spare = await redo(['bob', 'ed'], kill('bob'), lift('bob'));
  matches(t, spare, { out: /kill user\/bob: done\nlift user\/bob: done/, err: /the token ed/ });
  t.equal(await codeOf('bob'), undefined);

  const ended = await redo(['bob'], kill('bob'), lift('bob'));
  matches(t, ended, { out: /kill user\/bob: done; this token works again/ });
  const expired = await redo(['cy'], kill('cy', '2020-01-01T00:00:00.000Z'));
  matches(t, expired, { out: /expired kill of user\/cy: done; this token works again/ });
  for (const user of ['bob', 'cy']) {
    await eventually(async () => (await codeOf(user)) === undefined, 30_000, `${user}’s token`);
  }

  const both = await redo(['di'], ['user.deprovisioned', { user: 'di' }], kill('di'));
  matches(t, both, { out: /kill user\/di: .*redo with another token\ndeprovision di: done/ });
  t.equal(await codeOf('di'), 'token_holder_deprovisioned');
});

t.test('redo warns if its checkpoint gets no response, and still repeats a kill', async (t) => {
  const installation = newInstallation();
  const { directory, tokenFile } = installation;
  const server = await HaloServer.start(installation, ['--data-dir', join(directory, 'data')]);
  t.teardown(() => server.stop('SIGKILL'));
  const proxy = await TcpProxy.start(targetOf(server.url));
  t.teardown(() => proxy.stop());
  proxy.watch((chunk) => (chunk.includes('POST /api/v1/audit/checkpoint') ? 'cut' : 'pass'));
  const file = join(directory, 'evidence.jsonl');
  const ref = 'ev_00000000-0000-7000-8000-000000000001';
  const data = { reason: 'r', target: { kind: 'agent', id: 'rogue' } };
  writeFileSync(file, JSON.stringify({ ref, kind: 'kill-list.killed', data }));
  const options = ['--accept-lost-changes', '--url', proxy.url, '--token-file', tokenFile];
  matches(t, await runInProcess(runHalo, ['audit', 'redo', file, ...options]), {
    exitCode: 0,
    out: /kill agent\/rogue: done/,
    err: /run `halo audit checkpoint` later/,
  });
});
