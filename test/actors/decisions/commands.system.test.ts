/** `halo check | approvals | approve | deny | withdraw | policy`, with and without a server. */
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { runHalo } from '#apps/halo/program.js';
import { CHECKPOINTS_NAME } from '#command-line/options/data-location.js';
import { verdictOf } from '../../fixtures/audit/verify-verdict.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { matches } from '../../fixtures/match.js';
import { policyFiles } from '../../fixtures/policy-files.js';
import { openDatabases } from '../../fixtures/postgres/database.js';
import { startReplicas } from '../../fixtures/programs/halo-cluster.js';
import { eventually, HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';

keepAlive(t);

function policyDir(changes: Readonly<Record<string, string | undefined>> = {}): string {
  const directory = mkdtempSync(join(tmpdir(), 'halo-policy-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  for (const { name, text } of policyFiles(changes)) writeFileSync(join(directory, name), text);
  return directory;
}

function badPolicyDir(): string {
  return policyDir({ 'x.cedar': 'permit (principal, action, resource);' });
}

/** The checkpoint file after a restore has lost a published checkpoint. */
const LOST_CHECKPOINT = JSON.stringify({ checkpoints: [{ seq: 999, hash: 'a'.repeat(64) }] });
const LOST = /is missing published checkpoint 999/;

interface Ran {
  readonly code: number;
  readonly out: string;
  readonly err: string;
  readonly json: any;
}

async function halo(...args: readonly string[]): Promise<Ran> {
  const output = { out: '', err: '' };
  const code = await runHalo(args, {
    environment: {},
    out: (text) => {
      output.out += text;
    },
    err: (text) => {
      output.err += text;
    },
  });
  let json: unknown;
  try {
    json = JSON.parse(output.out);
  } catch {
    // The output was not JSON.
  }
  return { code, ...output, json };
}

const SEARCH = ['Agent::a', 'tool:call', 'Tool::search'];
const EXPENSIVE = [...SEARCH, '--context', '{"amount":500}'];

t.test('policy check reports file, line, column and an exit code', async (t) => {
  const good = await halo('policy', 'check', policyDir());
  matches(t, good, { code: 0, out: /^accepted: 4 policies, digest [0-9a-f]{64}\n$/ });
  const bad = policyDir({ 'x.cedar': '\npermit (principal, action, resource);' });
  const result = await halo('policy', 'check', bad);
  t.equal(result.code, 1);
  t.match(result.out, /^x\.cedar:2:1: error: .* \(permit_unconditional\)\nrejected: 1 error\n$/);
  const json = await halo('policy', 'check', bad, '--json');
  matches(t, json.json, { accepted: false, issues: [{ file: 'x.cedar', line: 2, column: 1 }] });
  t.equal((await halo('policy', 'check', '/nonexistent')).code, 1);
  t.equal((await halo('policy', 'check')).code, 2);
});

t.test('the commands work against a server', async (t) => {
  const installation = newInstallation();
  const dataDir = join(installation.directory, 'data');
  const server = await HaloServer.start(
    installation,
    ['--data-dir', dataDir],
    ['--policy-dir', policyDir()],
  );
  t.teardown(() => server.stop('SIGKILL'));
  const tokenFile = join(installation.directory, 'operator');
  writeFileSync(tokenFile, 'a-token-for-tests-of-40-characters-00000', { mode: 0o600 });
  const to = ['--url', server.url, '--token-file', tokenFile, '--json'];
  matches(t, await halo('check', ...SEARCH, ...to), { code: 0, json: { decision: 'allow' } });
  matches(t, await halo('check', 'User::u', 'tool:call', 'Tool::x', ...to), {
    code: 1,
    json: { decision: 'deny' },
  });
  const expensive = await halo('check', ...EXPENSIVE, ...to);
  matches(t, expensive, { code: 1, json: { decision: 'needs_approval' } });
  const own = await halo('approve', expensive.json.ref, '--reason', 'mine', ...to);
  matches(t, own, { code: 1, err: /another user must do this.*approval_own/ });
  matches(t, await halo('approve', expensive.json.ref, ...to), { code: 2, err: /--reason/ });
  const nope = await halo('approve', 'ev_nope', '--reason', 'x', ...to);
  matches(t, nope, { code: 2, err: /ev_nope is not a valid ref/ });
  const { ref } = expensive.json;
  matches(t, await halo('approvals', ...to), { code: 0, json: { items: [{ ref }], more: false } });
  const withdrawn = await halo('withdraw', ref, '--reason', 'no more', ...to);
  matches(t, withdrawn, { code: 0, json: { status: 'withdrawn' } });
  matches(t, await halo('approvals', ...to), { code: 0, json: { items: [] } });
  // The status is a snapshot, which omits a thread that is slow to respond.
  let digest = '';
  await eventually(async () => {
    digest = (await halo('status', ...to)).json?.policy.digest ?? '';
    return digest !== '';
  }, 20_000);
  const shown = await halo('policy', 'show', digest, ...to.slice(0, -1));
  matches(t, shown, { code: 0, out: /^--- halos\.yaml\nversion: 1$/m });
  matches(t, await halo('check', 'a', 'b', 'c', ...to), { code: 2, err: /Type::id/ });
  matches(t, await halo('check', ...SEARCH, '--attrs', '7', ...to), {
    code: 2,
    err: /JSON object/,
  });
});

t.test('offline commands on the file backend are audited, and fail if a server runs', async (t) => {
  const installation = newInstallation();
  const dataDir = join(installation.directory, 'data');
  const policy = policyDir();
  const started = await HaloServer.start(installation, ['--data-dir', dataDir]);
  t.teardown(() => started.stop('SIGKILL'));
  const place = [
    '--data-dir',
    dataDir,
    '--signing-key-file',
    installation.keyFile,
    '--policy-dir',
    policy,
    '--json',
  ];
  matches(t, await halo('check', ...SEARCH, ...place), {
    code: 3,
    err: /is using the data directory/,
  });
  await started.stop('SIGTERM');
  matches(t, await halo('check', ...SEARCH, ...place), { code: 0, json: { pending: false } });
  const expensive = await halo('check', ...EXPENSIVE, ...place);
  matches(t, expensive, { code: 1, json: { decision: 'needs_approval' } });
  const own = await halo('approve', expensive.json.ref, '--reason', 'x', ...place);
  matches(t, own, { code: 1, err: /This is your own request/ });
  matches(t, await verdictOf('--data-dir', dataDir), { status: 'verified' });
  const withBadPolicy = place.map((word) => (word === policy ? badPolicyDir() : word));
  matches(t, await halo('check', ...SEARCH, ...withBadPolicy), { code: 1, err: /x\.cedar:1:1/ });
  writeFileSync(join(dataDir, CHECKPOINTS_NAME), LOST_CHECKPOINT);
  matches(t, await halo('check', ...SEARCH, ...place), { code: 1, err: LOST });
  rmSync(join(dataDir, CHECKPOINTS_NAME));
  matches(t, await halo('check', ...SEARCH, '--policy-dir', policy), { code: 2 });
  const typo = place.map((word) => (word === dataDir ? `${dataDir}-typo` : word));
  matches(t, await halo('check', ...SEARCH, ...typo), {
    code: 1,
    err: /check that it is a data directory/,
  });
  t.notOk(existsSync(`${dataDir}-typo`), 'no empty data directory is created');
  matches(t, await halo('check', 'Agent::""', 'tool:call', 'Tool::x', ...place), {
    code: 2,
    err: /an ID must be text of 1 to 256 characters/,
  });
  matches(t, await halo('approve', expensive.json.ref, '--reason', 'a\nb', ...place), { code: 2 });
});

t.test('on PostgreSQL, a command chains its own records while a server runs', async (t) => {
  const policy = policyDir();
  const { installation, database, servers, stop } = await startReplicas(1, [
    '--policy-dir',
    policy,
  ]);
  t.teardown(stop);
  const urlFile = join(installation.directory, 'command.url');
  writeFileSync(urlFile, database.url, { mode: 0o600 });
  const place = [
    '--database-url-file',
    urlFile,
    '--signing-key-file',
    installation.keyFile,
    '--policy-dir',
    policy,
    '--json',
  ];
  for (let round = 0; round < 2; round += 1) {
    const { code, json } = await halo('check', ...SEARCH, ...place);
    t.equal(code, 0);
    const found = await servers[0]?.call('GET', `/v1/evidence/by-ref/${json.ref}`, {
      token: 'a-token-for-tests-of-40-characters-00000',
    });
    matches(t, found?.json, { pending: false, record: { by: { id: userInfo().username } } });
  }
  const gateway = await servers[0]?.call('POST', '/api/v1/gateways', {
    token: 'a-token-for-tests-of-40-characters-00000',
    body: { name: 'edge' },
  });
  const expensive = await servers[0]?.call('POST', '/api/v1/decisions', {
    token: gateway?.json.token,
    body: {
      principal: { type: 'Agent', id: 'a' },
      action: 'tool:call',
      resource: { type: 'Tool', id: 'search' },
      context: { amount: 500 },
    },
  });
  await Promise.all(servers.map((server) => server.stop('SIGTERM')));
  const alone = await halo('check', ...SEARCH, ...place);
  t.equal(alone.code, 0);
  matches(t, await halo('approve', expensive?.json.ref, '--reason', 'fine', ...place), {
    code: 0,
    json: { status: 'approved', by: userInfo().username },
  });
  matches(t, await halo('deny', expensive?.json.ref, '--reason', 'late', ...place), {
    code: 1,
    json: { status: 'approved' },
  });
  const withBadPolicy = place.map((word) => (word === policy ? badPolicyDir() : word));
  matches(t, await halo('check', ...SEARCH, ...withBadPolicy), { code: 1, err: /x\.cedar:1:1/ });
  const waiting = await database.sql('SELECT record FROM halo_evidence_outbox');
  t.strictSame(waiting, [], 'also with no server and a rejected policy');
  matches(t, await verdictOf('--database-url-file', urlFile), { status: 'verified' });
});

t.test('a command does not extend a chain that lacks a published checkpoint', async (t) => {
  const cluster = await openDatabases();
  t.teardown(() => cluster.stop());
  const database = await cluster.database();
  const { directory, keyFile } = newInstallation();
  const urlFile = join(directory, 'command.url');
  writeFileSync(urlFile, database.url, { mode: 0o600 });
  const data = ['--database-url-file', urlFile, '--signing-key-file', keyFile];
  const check = () => halo('check', ...SEARCH, ...data, '--policy-dir', policyDir(), '--json');
  const checkpoints = `${keyFile}.${CHECKPOINTS_NAME}`;
  writeFileSync(checkpoints, LOST_CHECKPOINT);
  matches(t, await check(), { code: 0, json: { decision: 'allow', pending: true }, err: LOST });
  t.strictSame(await database.sql('SELECT seq FROM halo_audit'), []);
  rmSync(checkpoints);
  matches(t, await check(), { code: 0, json: { pending: false }, err: '' });
  t.strictSame(
    await database.sql('SELECT record FROM halo_evidence_outbox'),
    [],
    'the outbox is empty',
  );
});
