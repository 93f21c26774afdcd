/**
 * Calls that `halod hook` stops: confirmations in the console and canceled approvals, on two
 * replicas and beside the last release. Commands are only decided, never run.
 */
import { appendFileSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t, { type Test } from 'tap';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import { STARTER, writeFiles } from '../../fixtures/hooks/starter.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { containing, matches } from '../../fixtures/match.js';
import { openStore } from '../../fixtures/postgres/stores.js';
import { Child } from '../../fixtures/programs/child.js';
import { allChained, startReplicas } from '../../fixtures/programs/halo-cluster.js';
import { eventually, HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';
import { programPath } from '../../fixtures/programs/new-setup.js';
import { storeSession, userWith } from '../server/fixtures/portal.js';
import { LAST_RELEASE, testWithRelease } from '../server/fixtures/released-build.js';
import { enrollmentToken, Machine, Network } from './fixtures/machine.js';
import { Residents } from './fixtures/residents.js';

keepAlive(t);

const ORIGIN = 'https://halos.example';
const PUSH = 'git push -f';
const APPLY = 'terraform apply';
const personal = ['claude-code', 'codex'].map((agent) => ({
  agent,
  scope: [],
  audiences: ['tools'],
  everyone: true,
}));
const { directory } = newInstallation();
const policy = writeFiles(join(directory, 'policy'), {
  ...STARTER,
  'workloads.yaml': JSON.stringify({ personal }),
  'roles.yaml': 'approver: {users: [boss], groups: [sre]}\nadmin: {users: [root]}',
});
const options = ['--policy-dir', policy, '--public-url', ORIGIN];
const cluster = await startReplicas(2, options);
const [one, two] = cluster.servers as [HaloServer, HaloServer];
t.teardown(() => cluster.stop());
const store = openStore(t, cluster.database.url);
let users = 0;

interface Run {
  readonly client?: string;
  readonly event?: object;
  readonly env?: object;
  readonly wait?: string;
  readonly program?: string;
  /** A shell script that runs the hook as `"$@"`. */
  readonly script?: string;
}

/** A signed-in user with a device. `network` decides which replica each request reaches. */
async function laptop(t: Test, user = `user-${users}`) {
  users += 1;
  const cookie = `__Host-halo_session=${await storeSession(store, users, user, [])}`;
  const network = await Network.start(t, one.url);
  const machine = new Machine(directory, network.url);
  await machine.enroll(await enrollmentToken(one, user));
  const home = dirname(machine.path);
  const cwd = join(home, 'shop');
  const config = '[remote "origin"]\nurl = https://ann:secret@git.example/acme/shop.git';
  writeFiles(join(cwd, '.git'), { config, HEAD: 'ref: refs/heads/fix\n' });
  const start = (command: string, run: Run = {}) => {
    const { client = 'codex', wait = '0s', program = programPath('halod') } = run;
    const hook = [process.execPath, program, 'hook', client, '--wait', wait];
    const args = ['-c', run.script ?? 'exec "$@"', 'sh', ...hook];
    const child = new Child('/bin/sh', args, { cwd, env: { HOME: home, ...run.env } });
    t.teardown(() => child.stop('SIGKILL'));
    const event = { session_id: 's', cwd, tool_name: 'Bash', tool_input: { command } };
    child.stdin.end(JSON.stringify({ ...event, ...run.event }));
    const result = child.ended().then(({ out, err }) => {
      if (out === '') return err || 'silent';
      const { permissionDecision, permissionDecisionReason } = JSON.parse(out).hookSpecificOutput;
      return `${permissionDecision}: ${permissionDecisionReason}`;
    });
    return { child, result };
  };
  const browser = userWith(two, cookie);
  const waiting = async () => (await browser('GET', '/me/approvals')).json;
  return {
    user,
    machine,
    network,
    cwd,
    browser,
    waiting,
    bash: (command: string, run?: Run) => start(command, run).result,
    confirm: (denial: string) => browser('POST', `/me/confirmations/${refIn(denial)}/confirm`),
    /** Resolves when the hook waits for its approver. */
    async startWaiting(run: Run = {}) {
      let isPolling = false;
      network.fails = (step) => {
        isPolling ||= step.startsWith('request /ev_');
        return false;
      };
      const started = start(APPLY, { ...run, wait: '1m' });
      await eventually(() => isPolling, WITHIN_MS, 'the wait');
      return { ...started, ref: (await waiting()).items[0].ref as string };
    },
  };
}

const refIn = (result: string): string => /ev_[\w-]+/.exec(result)?.[0] ?? result;
const LINK = /^deny: .* https:\/\/halos\.example\/console\/confirm\/ev_[\w-]+ within ten minutes/;
const approve = (ref: string) =>
  one.admin('POST', `/api/v1/decisions/${ref}/approve`, { reason: 'a test' });
const statusOf = async (ref: string): Promise<string> =>
  (await one.admin('GET', `/api/v1/decisions/${ref}`)).json.approval.status;
const untilWithdrawn = (ref: string) =>
  eventually(async () => (await statusOf(ref)) === 'withdrawn', WITHIN_MS, 'the withdrawal');

function alternating(...servers: HaloServer[]): () => string {
  let requests = 0;
  return () => {
    requests += 1;
    return servers[requests % servers.length]!.url;
  };
}

async function recordsOf(kind: string): Promise<any[]> {
  await allChained(cluster);
  return (await one.admin('GET', `/api/v1/audit?kind=${kind}&limit=500`)).json.items;
}

t.test('only the user’s session confirms a call, which then runs once', async (t) => {
  const { user, machine, network, cwd, browser, bash, confirm } = await laptop(t);
  const other = await laptop(t, 'root');
  const denial = await bash(PUSH);
  matches(t, denial, LINK);
  const path = `/me/confirmations/${refIn(denial)}`;
  matches(t, (await browser('GET', path)).json, {
    status: 'pending',
    arguments: { command: PUSH },
    directory: cwd,
    repository: 'git.example/acme/shop',
    message: containing('force push'),
  });
  const url = `/api/v1${path}/confirm`;
  const rejected = [
    await one.call('POST', url, { token: machine.identity.credential }),
    await one.admin('POST', url),
    await other.confirm(denial),
    await other.browser('GET', path),
    await browser('POST', `${path}/confirm`, undefined, { 'sec-fetch-site': 'cross-site' }),
  ];
  t.strictSame(
    rejected.map(({ status }) => status),
    [401, 401, 404, 404, 403],
  );
  matches(t, await bash(PUSH), LINK);

  matches(t, (await confirm(denial)).json, { status: 'confirmed' });
  matches(t, await bash(`${PUSH} `), LINK, 'another command');
  matches(t, await bash(PUSH, { event: { cwd: join(cwd, 'web') } }), LINK, 'another directory');
  const second = await laptop(t, user);
  matches(t, await second.bash(PUSH, { event: { cwd } }), LINK, 'another device');
  writeFileSync(join(cwd, '.git/HEAD'), 'ref: refs/heads/main\n');
  matches(t, await bash(PUSH), LINK, 'another branch');
  writeFileSync(join(cwd, '.git/HEAD'), 'ref: refs/heads/fix\n');

  network.target = alternating(one, two);
  const results = await Promise.all(Array.from({ length: 4 }, () => bash(PUSH)));
  t.equal(results.filter((result) => result === 'silent').length, 1, 'one of four passes');
  matches(t, (await confirm(denial)).json, { status: 'used' });
  matches(t, await bash(PUSH), LINK, 'confirming again allows nothing');
  const decision = refIn(denial);
  matches(t, await recordsOf('decision.confirmed'), [
    { by: { type: 'user', id: user }, data: { decision, device: machine.identity.id } },
  ]);
  const uses = (await recordsOf('decision.made')).filter(({ data }) => data.hook.confirmation);
  matches(t, uses, [{ data: { decision: 'allow', hook: { confirmation: decision } } }]);
});

t.test('two attempts of a confirmed call use one confirmation', async (t) => {
  const { network, bash, confirm } = await laptop(t);
  await confirm(await bash(PUSH));
  let responses = 0;
  network.target = alternating(one, two);
  network.fails = (step) => step === 'response /calls' && ++responses === 1;
  t.strictSame([await bash(PUSH), responses], ['silent', 2]);
  matches(t, await bash(PUSH), LINK);
});

t.test('a question names the file that a variable hides', async (t) => {
  const { bash } = await laptop(t);
  const question = await bash('D=/srv/shop; rm -r dist "$D"', { client: 'claude-code' });
  t.match(question, /^ask: .* outside the project\. File: \/srv\/shop$/);
});

t.test('a confirmation replaces neither an approval nor a prohibition', async (t) => {
  const { bash, confirm, waiting, cwd } = await laptop(t);
  t.match(await bash(`${PUSH}; cat ~/.ssh/id_rsa`), /^deny: Halos denied .*protect-credentials/);
  const command = `${APPLY} && ${PUSH}`;
  await confirm(await bash(command));
  const pending = await bash(command);
  t.match(pending, /needs approval .* by boss, group sre\. See https:\S+\/console\/waiting for/);
  t.equal((await confirm(pending)).status, 404);
  matches(t, await waiting(), {
    items: [{ ref: refIn(pending), directory: cwd, repository: 'git.example/acme/shop' }],
    approvers: ['boss', 'group sre'],
  });
  matches(t, await (await laptop(t, 'boss')).waiting(), { items: [], approvers: ['group sre'] });
  await approve(refIn(pending));
  t.equal(await bash(command), 'silent');
  matches(t, await bash(command), LINK);
});

t.test('a canceled hook withdraws its request, and the call can ask again', async (t) => {
  const { machine, startWaiting } = await laptop(t);
  const signaled = await startWaiting({ client: 'claude-code' });
  const { credential: token } = (await laptop(t)).machine.identity;
  const cancel = `/api/v1/hooks/calls/${signaled.ref}/cancel`;
  t.equal((await one.call('POST', cancel, { token })).status, 404, 'another device cannot');
  signaled.child.signal('SIGTERM');
  t.match(await signaled.result, /^deny: .*canceled/);
  await untilWithdrawn(signaled.ref);
  t.equal((await approve(signaled.ref)).status, 409);
  matches(t, await recordsOf('decision.withdrawn'), [
    { by: { type: 'device', id: machine.identity.id } },
  ]);

  const killed = await startWaiting();
  killed.child.signal('SIGKILL');
  await untilWithdrawn(killed.ref);

  const orphaned = await startWaiting({ script: '"$@"; exit' });
  orphaned.child.signal('SIGKILL');
  t.match(await orphaned.result, /^deny: .*canceled/);
  await untilWithdrawn(orphaned.ref);

  const unread = await startWaiting({ script: '"$@"; exit' });
  unread.result.catch(() => undefined);
  unread.child.stdout.destroy();
  await Promise.all([untilWithdrawn(unread.ref), unread.child.ended()]);
});

t.test('a resident process withdraws a request, and its death redeems nothing twice', async (t) => {
  const { machine, network, bash, confirm, startWaiting } = await laptop(t);
  const residents = await Residents.install(t, machine.path);
  const run = { program: residents.program };
  await residents.startBy(() => bash('ls', run));
  const orphaned = await startWaiting({ ...run, script: '"$@"; exit' });
  t.strictSame(residents.idle, [], 'the resident process has the call');
  orphaned.child.signal('SIGKILL');
  t.match(await orphaned.result, /^deny: .*canceled/);
  await untilWithdrawn(orphaned.ref);

  for (const command of [PUSH, APPLY]) {
    const denial = await bash(command);
    await (command === PUSH ? confirm(denial) : approve(refIn(denial)));
    const pid = await residents.startBy(() => bash('ls', run));
    network.fails = (step) => {
      if (step !== 'response /calls') return false;
      network.fails = () => false;
      return process.kill(pid, 'SIGKILL');
    };
    const again = await bash(command, run);
    t.match(again, /^deny: /, command);
    t.not(refIn(again), refIn(denial), 'it asks again');
  }
});

t.test('a hook never allows a command after its Codex turn has ended', async (t) => {
  const { cwd, bash, startWaiting } = await laptop(t);
  const transcript_path = join(cwd, 'transcript');
  const end = (type: string, turn_id: string) =>
    appendFileSync(transcript_path, `${JSON.stringify({ payload: { type, turn_id } })}\n`);
  end('task_complete', 'earlier');
  const aborted = await startWaiting({ event: { transcript_path, turn_id: 'a' } });
  end('turn_aborted', 'a');
  t.match(await aborted.result, /^deny: .*canceled/);
  await untilWithdrawn(aborted.ref);

  const completed = await startWaiting({ event: { transcript_path, turn_id: 'b' } });
  end('task_complete', 'b');
  t.match(await completed.result, /^deny: .*still pending/);
  t.equal(refIn(await bash(APPLY, { wait: '1s' })), completed.ref, 'as after a timeout');
  const markers = () => readdirSync(join(cwd, '../.halod/hook-scratch'));
  t.notMatch(markers().join(), /waiting/, 'nothing is left to withdraw it');
  await approve(completed.ref);
  t.equal(await bash(APPLY), 'silent');
});

testWithRelease(t, LAST_RELEASE, 'each halod is governed by each server', async (t, program) => {
  const old = await HaloServer.start(cluster.installation, cluster.storage(), options, program);
  t.teardown(() => old.stop('SIGKILL'));
  const { network, bash, confirm } = await laptop(t);
  const oldHalod = { program: join(dirname(program), 'halod.js') };
  for (const [halod, asked, other] of [
    [{}, old, one],
    [oldHalod, one, old],
  ] as const) {
    network.target = () => asked.url;
    t.equal(await bash('ls', halod), 'silent');
    t.match(await bash('cat ~/.ssh/id_rsa', halod), /^deny: .*credentials/);
    const denial = await bash(PUSH, halod);
    matches(t, denial, LINK);
    await confirm(denial);
    network.target = () => other.url;
    t.equal(await bash(PUSH, halod), 'silent', 'both releases agree on what was confirmed');
  }
});
