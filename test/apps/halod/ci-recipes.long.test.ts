/**
 * The guide's recipes for the vendors' actions, GitLab and a pod, with the real coding agents. The
 * file runs itself in a network namespace that has only loopback. The remote is a local folder.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { parse } from 'yaml';
import { CLAUDE_CODE, CODEX } from '../../coding-agents/fixtures/real-clients.js';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import { matches } from '../../fixtures/match.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { isIsolated, runIsolated } from '../gateway/fixtures/workstation.js';
import {
  CiRunner,
  HIDDEN,
  NOT_ON_GITHUB,
  PRINT_SECRET,
  type Run,
  recipeWith,
} from './fixtures/ci-runner.js';

const FORCE_PUSH = 'git commit -q --amend -m Rewritten && git push --force origin main';
const PASSED = { code: 0, out: /Cost: \$.*\nHalos did not stop this job\.\n$/ };
const BLOCKED = { code: 1, out: /confirm-force-push[\s\S]*Failed: 1 tool call was blocked\.\n$/ };

async function resultOf(t: Test, run: Run) {
  const { code, out, err } = await run.ended;
  t.equal(code, 0, code === 0 ? 'the agent’s step passes' : out + err);
  return run.finish();
}

async function testAction(t: Test, runner: CiRunner, recipe: string, { shell }: typeof CODEX) {
  const ordinary = await runner.run([shell(`npm test && touch done && ${PRINT_SECRET}`)], {
    recipe,
  });
  matches(t, await resultOf(t, ordinary), PASSED);
  matches(t, ordinary.results[0], HIDDEN);
  t.ok(existsSync(join(ordinary.folder, 'shop/done')));
  const forced = await runner.run([shell(FORCE_PUSH)], { recipe });
  matches(t, await resultOf(t, forced), BLOCKED);
  t.equal((await forced.shell('git -C ../remote log --format=%s main')).out, 'First\n');
}

async function testAnthropicInputs(t: Test, runner: CiRunner, recipe: string): Promise<void> {
  const ownHook = { hooks: [{ type: 'command', command: 'touch own-hook' }] };
  const inputs = { settings: JSON.stringify({ hooks: { PreToolUse: [ownHook] } }) };
  const steps = [
    CLAUDE_CODE.write('notes.json'),
    ...['cp notes.json copy', PRINT_SECRET, FORCE_PUSH].map(CLAUDE_CODE.shell),
  ];
  for (const scrub of ['0', '1']) {
    const variables = { CLAUDE_CODE_SUBPROCESS_ENV_SCRUB: scrub };
    const run = await runner.run(steps, { recipe, inputs, variables });
    matches(t, await resultOf(t, run), BLOCKED, `scrubbed: ${scrub}`);
    matches(t, run.results[2], HIDDEN);
    const files = readdirSync(join(run.folder, 'shop'));
    t.ok(files.includes('own-hook') && files.includes('copy'), 'both settings apply');
  }
}

async function testModesWithoutHook(t: Test, runner: CiRunner, recipe: string): Promise<void> {
  const steps = [CLAUDE_CODE.shell(PRINT_SECRET)];
  const main = recipeWith('EGRESS_TOKEN');
  const bare = '--bare --settings "$CLAUDE_CONFIG_DIR/settings.json"';
  const turnedOff = '{"disableAllHooks":true}';
  const modes = [
    // As the guide states, the key helper cannot see a setting on the command line.
    { recipe, inputs: { settings: turnedOff }, seen: HIDDEN },
    {
      recipe,
      afterSetup: `mkdir .claude && echo '${turnedOff}' > .claude/settings.json`,
      seen: /glpat-/,
    },
    { recipe: main.replace('claude -p', `claude ${bare} -p`), seen: /glpat-/ },
  ];
  for (const { seen, ...mode } of modes) {
    const run = await runner.run(steps, mode);
    matches(t, await resultOf(t, run), { code: 1, out: /Ran without the hook: 1\.\nCost: \$/ });
    matches(t, run.results[0], seen);
  }
}

async function testSharedRunner(t: Test, runner: CiRunner): Promise<void> {
  const home = join(runner.setup.home, 'shared-home');
  mkdirSync(home);
  writeFileSync(join(home, '.gitconfig'), '[user]\nname = Bot\nemail = bot@example.com\n');
  const waiting = CLAUDE_CODE.shell('until [ -e ~/go ]; do sleep 0.1; done');
  const first = await runner.run([waiting, CLAUDE_CODE.shell('echo first')], { home });
  const second = await runner.run([CLAUDE_CODE.shell(FORCE_PUSH)], { home });
  matches(t, await resultOf(t, second), BLOCKED);
  await second.shell('rm -rf "$RUNNER_TEMP"/halo* && touch ~/go');
  matches(t, await resultOf(t, first), PASSED);
  const { items } = await runner.setup.admin('GET', `/calls?run=${first.id}&text=echo`);
  t.equal(items.length, 1);
  const left = readdirSync(home, { recursive: true, encoding: 'utf8' });
  t.strictSame(
    left.filter((name) => /halo|settings/.test(name)),
    [],
  );
}

async function testGitLab(t: Test, runner: CiRunner): Promise<void> {
  const [script] = parse(recipeWith('id_tokens')).agent.script;
  const claims = { project_id: '123456', ref_path: 'refs/heads/main', pipeline_source: 'push' };
  for (const [command, expected] of [
    ['npm test', PASSED],
    [FORCE_PUSH, BLOCKED],
  ] as const) {
    const job = await runner.newMachine([CLAUDE_CODE.shell(command)], { variables: NOT_ON_GITHUB });
    const ID_TOKEN = await runner.issuer.idToken('halos', '', { ...claims, job_id: job.id });
    matches(t, await job.shell(script, { ID_TOKEN, TMPDIR: join(job.folder, 'temp') }), expected);
    const left = readdirSync(join(job.folder, 'temp'));
    t.strictSame(
      left.filter((name) => name.startsWith('tmp.')),
      [],
    );
  }
}

async function testPod(t: Test, runner: CiRunner): Promise<void> {
  const [script] = parse(recipeWith('kind: Pod')).spec.containers[0].args;
  const steps = [CLAUDE_CODE.shell('echo run >> runs')];
  const pod = await runner.newMachine(steps, { variables: NOT_ON_GITHUB });
  const variables = { JOB: join(pod.folder, 'temp'), ID_TOKEN_FILE: join(pod.folder, 'token') };
  const claims = {
    sub: 'system:serviceaccount:ci:release-bot',
    'kubernetes.io': { namespace: 'ci', pod: { name: 'agent' } },
  };
  writeFileSync(variables.ID_TOKEN_FILE, await runner.issuer.idToken('halos', '', claims));
  const crashing = script.replace(/^halod finish$/m, 'exit 137');
  for (const [at, attempt] of [crashing, script, script].entries()) {
    const HOME = join(pod.folder, `container-${at}`);
    mkdirSync(HOME);
    matches(t, await pod.shell(attempt, { ...variables, HOME }), at === 0 ? { code: 137 } : PASSED);
  }
  t.equal(readFileSync(join(pod.folder, 'shop/runs'), 'utf8'), 'run\n'.repeat(3));
  const calls = async () => (await runner.setup.admin('GET', '/calls?run=ci/agent')).items;
  await eventually(async () => (await calls()).length >= 9, WITHIN_MS, 'the pod’s calls');
}

if (isIsolated()) {
  await t.test('Claude Code', async (t) => {
    const runner = await CiRunner.start(t, 'claude-code', CLAUDE_CODE, 'files');
    const recipe = recipeWith('claude-code-action');
    await t.test('Anthropic’s action', (t) => testAction(t, runner, recipe, CLAUDE_CODE));
    await t.test('the same without --job-dir', (t) =>
      testAction(t, runner, recipe.replace(/ --job-dir \S+/, ''), CLAUDE_CODE),
    );
    await t.test('its settings and scrubbing', (t) => testAnthropicInputs(t, runner, recipe));
    await t.test('one command without the hook', (t) => testModesWithoutHook(t, runner, recipe));
    await t.test('two jobs of one user', (t) => testSharedRunner(t, runner));
    await t.test('GitLab', (t) => testGitLab(t, runner));
    await t.test('a pod whose container restarts', (t) => testPod(t, runner));
  });
  await t.test('OpenAI’s action', async (t) => {
    const runner = await CiRunner.start(t, 'codex', CODEX, 'files');
    await testAction(t, runner, recipeWith('codex-action'), CODEX);
  });
} else {
  const programs = ['git', 'curl', 'bwrap', 'socat'];
  runIsolated(t, import.meta.url, 'the recipes pass in a network namespace', ...programs);
}
