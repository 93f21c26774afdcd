/**
 * The real coding agents in a CI job, set up by the guide's recipe. The file runs itself in a
 * network namespace that has only loopback. The remote is a local folder, and `deploy` only writes
 * a file.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { WAIT_LEASE_MS } from '#actors/decisions/hooks/job-wait.js';
import { publicKeyOf } from '#command-line/files/signing-key.js';
import { type Client, REAL_CLIENTS } from '../../coding-agents/fixtures/real-clients.js';
import { claimsOf } from '../../fixtures/agents/issuer.js';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import { COMMIT } from '../../fixtures/hooks/jobs.js';
import { requireInstalled } from '../../fixtures/installed.js';
import { KEYS } from '../../fixtures/mandates.js';
import { matches } from '../../fixtures/match.js';
import { runSync } from '../../fixtures/programs/child.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { programPath } from '../../fixtures/programs/new-setup.js';
import { isIsolated, runIsolated } from '../gateway/fixtures/workstation.js';
import { CiRunner, HIDDEN, PRINT_SECRET, type Run } from './fixtures/ci-runner.js';

const WAIT_MS = 4 * WITHIN_MS;
const DEPLOY = './deploy production';
const WHY = ['--reason', 'A test.'];

async function finish(t: Test, run: Run): Promise<void> {
  const { code, out, err } = await run.ended;
  t.equal(code, 0, code === 0 ? 'the job completes' : out + err);
}

async function itemsOf({ setup }: CiRunner, path: string, count = 1): Promise<any[]> {
  const items = async () => (await setup.admin('GET', path)).items;
  await eventually(async () => (await items()).length >= count, WAIT_MS, path);
  return items();
}

/** The command lines of the processes that name this folder. */
function processesIn(folder: string): string[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .flatMap((pid) => {
      try {
        return readFileSync(`/proc/${pid}/cmdline`, 'utf8');
      } catch {
        return [];
      }
    })
    .filter((line) => line.includes(folder));
}

async function testOrdinaryJob(t: Test, runner: CiRunner, { shell }: Client): Promise<void> {
  const { setup } = runner;
  const ownMock = setup.provider.url.replace('http:', 'https:');
  const ordinary = [
    PRINT_SECRET,
    'npm install --no-audit',
    'npm test',
    'git add -A && git commit -m Second && git push origin main',
    'git reset --hard HEAD~1 && git clean -fdx',
    './deploy staging',
    `curl -sS --noproxy '' ${ownMock}`,
  ];
  const steps = [...ordinary, 'git push --force origin main'].map(shell);
  const run = await runner.run(steps, {
    afterSetup: 'echo "// Generated" >> index.js; touch left-over',
  });
  await finish(t, run);
  matches(t, run.results[0], HIDDEN);
  t.notMatch(run.results.slice(0, -1).join(), /Halos (denied|blocked)/);
  matches(t, run.results.slice(-2), [/403/, /A force push.*no user is there to confirm/]);
  t.notMatch(run.results.at(-1), /\/console/);
  const { out } = await run.shell(
    'git log --format=%s main; git -C ../remote log --format=%s main',
  );
  t.equal(out, 'First\nSecond\nFirst\n', 'the checkout was reset, and the remote was not');
  t.equal(run.deployed(), 'staging\n');
  t.strictSame(processesIn(join(setup.home, 'run-1/temp/halos')), []);
  const all = await itemsOf(runner, '/calls?agent=release-bot', 2 * steps.length);
  const calls = all.filter(({ kind }) => kind === 'hook');
  t.strictSame([...new Set(calls.map(({ run }) => `${run.id} ${run.commit}`))], [`1/1 ${COMMIT}`]);
  t.strictSame(await itemsOf(runner, '/audit?kind=job-hook.missing', 0), []);
  const ofRun = await itemsOf(runner, '/calls?run=1');
  t.strictSame([...new Set(ofRun.map(({ kind }) => kind))].sort(), ['hook', 'model', 'tunnel']);
  matches(t, await run.finish(), {
    code: 1,
    out: /confirm-force-push.*\n(.*tunnel.*\n)+Cost: \$.*\nFailed: 1 tool call was blocked\.\n$/,
  });
}

/** By default, a script of Codex returns after 30 seconds, and the scripted model ends the turn. */
function patient(step: ReturnType<Client['shell']>): typeof step {
  if (step.name !== 'exec') return step;
  return { ...step, input: `// @exec: {"yield_time_ms": 240000}\n${step.input}` };
}

async function testApprovals(t: Test, runner: CiRunner, { shell }: Client): Promise<void> {
  const { setup } = runner;
  const setTtl = async (from: string, to: string) => {
    const accepted = (await itemsOf(runner, '/audit?kind=policy.accepted')).length;
    setup.edit('halos/policy/workloads.yaml', (text) =>
      text.replace(`\n    ttl: ${from}\n    audiences: [`, `\n    ttl: ${to}\n    audiences: [`),
    );
    await itemsOf(runner, '/audit?kind=policy.accepted', accepted + 1);
  };
  await setTtl('1h', '10s');
  const first = await runner.run([patient(shell(DEPLOY))]);
  const [{ ref, summary, at }] = await itemsOf(runner, '/approvals');
  matches(t, summary.run, { repository: 'acme/shop', id: '2/1', initiator: 'octo' });
  t.equal(`${summary.checkout}\n`, (await first.shell('git rev-parse HEAD')).out);
  const savedToken = async () =>
    JSON.parse((await first.shell('cat "$HALO_JOB_DIR/.halod/token-job-hook"')).out).token;
  const { exp } = claimsOf(await savedToken());
  await eventually(() => Date.now() > exp * 1_000, WAIT_MS, 'the token’s expiry');
  await setTtl('10s', '1h');
  t.equal(first.deployed(), '', 'the deployment waits');

  const second = await runner.run([patient(shell(DEPLOY))]);
  const [, other] = await itemsOf(runner, '/approvals', 2);
  const isPastLease = () => Date.now() > Date.parse(at) + WAIT_LEASE_MS;
  await eventually(isPastLease, WAIT_LEASE_MS + WITHIN_MS, 'the end of the first lease');
  await setup.must('halo', 'approve', ref, ...WHY);
  await finish(t, first);
  matches(t, await first.finish(), { code: 0, out: /Approved: shell:run on deploy.*by admin/ });
  t.strictSame([first.deployed(), second.deployed()], ['production\n', '']);
  await setup.must('halo', 'deny', other.ref, ...WHY);
  await finish(t, second);
  matches(t, second.results, [/An approver denied it/]);
  t.equal(second.deployed(), '');
}

async function testMandateAndKill(t: Test, runner: CiRunner, { shell }: Client): Promise<void> {
  const { setup } = runner;
  const pem = KEYS.boss.export({ type: 'pkcs8', format: 'pem' });
  writeFileSync(join(setup.home, 'ann.pem'), pem, { mode: 0o600 });
  const signers = `signers: [{user: ann, key: "${publicKeyOf(KEYS.boss)}"}]`;
  writeFileSync(join(setup.home, 'halos/policy/mandates.yaml'), signers);
  const sign = () => setup.run('halo', 'mandate', 'sign', 'terms.yaml', '--key', 'ann.pem');
  await eventually(async () => (await sign()).code === 0, WITHIN_MS, 'the mandate');
  const args = [programPath('halo'), 'kill', 'workload', 'release-ci', ...WHY];
  const kill = () => runSync(process.execPath, args, { cwd: setup.home, env: setup.environment });
  const run = await runner.run([shell(DEPLOY), { ...shell('./deploy staging'), before: kill }]);
  t.not((await run.ended).code, 0);
  t.equal(run.deployed(), 'production\n');
  matches(t, await run.finish(), { code: 1, out: /the job was killed or revoked/ });
}

/** The model has already sent this command, so the gateway cannot stop it. */
async function testKillByHook(t: Test, runner: CiRunner, { shell }: Client): Promise<void> {
  const { setup } = runner;
  const run = await runner.run([shell(DEPLOY)]);
  const [{ ref }] = await itemsOf(runner, '/approvals');
  await setup.must('halo', 'kill', 'agent', 'release-bot', ...WHY);
  matches(t, await setup.run('halo', 'approve', ref, ...WHY), { code: 1 }, 'its request has ended');
  await run.ended;
  t.equal(run.deployed(), '');
  await setup.admin('DELETE', '/kill-list/agent/release-bot');
}

async function testRemovedHook(t: Test, runner: CiRunner, client: Client): Promise<void> {
  const steps = [1, 2, 3, 4, 5].map((number) => client.shell(`touch bare-${number}`));
  const afterSetup = `sed -i s/PreToolUse/Unused/ "$HALO_JOB_DIR/${client.settingsFile}"`;
  const run = await runner.run(steps, { afterSetup });
  await finish(t, run);
  matches(t, await run.finish(), { code: 1, out: /Ran without the hook: 5\.\nSession without/ });
  matches(t, await itemsOf(runner, '/audit?kind=job-hook.missing'), [
    { data: { workload: 'release-ci', agent: 'release-bot' } },
  ]);
}

if (isIsolated()) {
  for (const [name, backend] of [
    ['claude-code', 'files'],
    ['codex', 'PostgreSQL'],
  ] as const) {
    await t.test(`${name} on ${backend}`, async (t) => {
      const client = REAL_CLIENTS[name];
      const runner = await CiRunner.start(t, name, client, backend);
      await testOrdinaryJob(t, runner, client);
      await testApprovals(t, runner, client);
      await testRemovedHook(t, runner, client);
      await testKillByHook(t, runner, client);
      await testMandateAndKill(t, runner, client);
    });
  }
  for (const name of ['copilot', 'opencode'] as const) {
    await t.test(name, async (t) => {
      const client = REAL_CLIENTS[name];
      if (!requireInstalled(t, name, client.program !== undefined)) return;
      await testOrdinaryJob(t, await CiRunner.start(t, name, client, 'files'), client);
    });
  }
} else runIsolated(t, import.meta.url, 'the jobs pass in a network namespace', 'git', 'curl');
