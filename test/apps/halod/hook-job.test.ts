/** The hook and the setup of a CI job, with a scripted server and issuer. No command is run. */
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import t, { type Test } from 'tap';
import { plainHookOptions } from '#apps/halod/hook/command.js';
import { runHalod } from '#apps/halod/program.js';
import { guardTagOf, placeholderOf } from '#coding-agents/hooks/secret-placeholder.js';
import { CODING_AGENTS } from '#coding-agents/names.js';
import { SETUP_PARTS } from '#coding-agents/registry/setup.js';
import { isToolHook } from '#coding-agents/settings/hook-settings.js';
import { systemClock } from '#runtime/time/clock.js';
import { gitHubToken } from '../../fixtures/generated-secrets.js';
import { containing, matches } from '../../fixtures/match.js';
import { programPath } from '../../fixtures/programs/new-setup.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';
import { serve } from './fixtures/scripted-server.js';

type Reply = readonly [status: number, body: object];

const problem = (status: number, code: string): Reply => [
  status,
  { type: `/docs/errors#${code}`, title: code, code },
];
const DOWN = problem(503, 'store_unavailable');
/** The pauses between retries and polls. Timeouts are longer, except that of a withdrawal. */
const PAUSE_MS_MAX = 2_000;

async function startJob(t: Test, onOutage = 'allow') {
  const home = t.testdir();
  const state = {
    exchanges: 0,
    aheadMs: 0,
    detached: 0,
    directory: home,
    /** By the last segment of the path, or `all`. */
    replies: {} as Record<string, Reply>,
  };
  const healthy = { decision: 'allow', mode: 'enforce', onOutage, issuer: 'i', value: 'subject' };
  const url = await serve(t, (request, response) => {
    const name = request.url?.split('?')[0]?.split('/').at(-1) ?? '';
    const scripted = state.replies[name] ?? (name === 'id' ? undefined : state.replies['all']);
    if (name === 'token' && !scripted) state.exchanges += 1;
    void text(request).then((form) => {
      const token = new URLSearchParams(form).get('guard') ?? 'a';
      const [status, body] = scripted ?? [
        200,
        { access_token: token, expires_in: 900, ...healthy },
      ];
      response.writeHead(status).end(JSON.stringify(body));
    });
  });
  const environment: Record<string, string | undefined> = {
    HOME: home,
    PATH: process.env['PATH'],
    ACTIONS_ID_TOKEN_REQUEST_URL: `${url}/id`,
    ACTIONS_ID_TOKEN_REQUEST_TOKEN: 'first job',
  };
  const event = { session_id: 's', cwd: home, tool_name: 'Bash', tool_input: { command: 'ls' } };
  const host = {
    input: () => Readable.from([JSON.stringify(event)]),
    directory: () => state.directory,
    program: () => [process.execPath, programPath('halod')],
    stopSignal: () => new AbortController().signal,
    isCallerGone: () => false,
    startDetached: () => {
      state.detached += 1;
    },
    clock: {
      ...systemClock,
      wallMs: () => Date.now() + state.aheadMs,
      schedule: (callback: () => void, ms: number) =>
        systemClock.schedule(callback, ms <= PAUSE_MS_MAX ? 1 : 60_000),
    },
  };
  const options = ['--workload', 'github-actions', '--url', url];
  const run = (...words: string[]) =>
    runInProcess((args, console) => runHalod(args, { ...console, environment }, host), words);
  const halod = (...words: string[]) =>
    run(...words, ...options, '--state-dir', join(home, '.halod'));
  const inFolder = (...words: string[]) =>
    run(...words, ...options, '--job-dir', join(home, 'job'));
  const finish = () => run('finish', '--job-dir', join(home, 'job'));
  const hook = (wait = '0s') => halod('hook', 'claude-code', '--wait', wait);
  const settings = () => JSON.parse(readFileSync(join(home, '.claude/settings.json'), 'utf8'));
  return { home, url, event, state, environment, run, halod, inFolder, finish, hook, settings };
}

t.test('a token is reused until shortly before it expires, and by no later job', async (t) => {
  const { state, environment, hook } = await startJob(t);
  const exchanges: number[] = [];
  for (const minutes of [0, 13, 14.5]) {
    state.aheadMs = minutes * 60_000;
    matches(t, await hook(), { exitCode: 0, out: '' });
    exchanges.push(state.exchanges);
  }
  environment['ACTIONS_ID_TOKEN_REQUEST_TOKEN'] = 'second job';
  await hook();
  t.strictSame([...exchanges, state.exchanges], [1, 1, 2, 3]);
});

t.test('the summary of a job claims nothing about calls that it could not check', async (t) => {
  const { state, inFolder, finish } = await startJob(t);
  await inFolder('setup', 'claude-code');
  state.replies['all'] = DOWN;
  matches(t, await inFolder('hook', 'claude-code'), { exitCode: 0, out: '' });
  const { exitCode, out } = await finish();
  t.equal(exitCode, 0);
  matches(t, out, containing('Allowed unchecked while Halos was unavailable: 1.'));
  t.equal(
    out.trim().split('\n').at(-1),
    'The hook did not stop this job. It is unknown whether the gateway denied any calls. ' +
      'It is unknown whether the policy allows the unchecked calls.',
  );
});

t.test('the probe calls the server as the job, but not after the job has finished', async (t) => {
  const { home, state, inFolder, finish } = await startJob(t);
  await inFolder('setup', 'claude-code');
  const timedOut = join(home, 'job/.halod/hook-timed-out');
  const endsTimeout = async (): Promise<boolean> => {
    writeFileSync(timedOut, `${Date.now()}`);
    matches(t, await inFolder('hook-probe', 'claude-code'), { exitCode: 0, err: '' });
    return !existsSync(timedOut);
  };
  t.ok(await endsTimeout());
  await finish();
  const { exchanges } = state;
  t.notOk(await endsTimeout());
  t.equal(state.exchanges, exchanges, 'it obtains no new token');
});

t.test('during an outage, a job with a token of version 3 may not drop a secret', async (t) => {
  for (const guardVersion of [2, 3]) {
    await t.test(`version ${guardVersion}`, async (t) => {
      const { home, url, event, state, halod, hook } = await startJob(t);
      const claims = Buffer.from(JSON.stringify({ halo: { guardVersion } })).toString('base64url');
      state.replies['token'] = [200, { access_token: `e30.${claims}.unsigned`, expires_in: 900 }];
      await halod('setup', 'claude-code', '--gateway-url', url, '--with-hook');
      writeFileSync(join(home, 'app.conf'), `TOKEN=${gitHubToken('job')}\n`);
      state.replies['all'] = DOWN;
      matches(t, await hook(), { exitCode: 0, out: '' });
      event.tool_input.command = 'echo PORT=1 > app.conf';
      const out = guardVersion === 3 ? /"deny".*remove a secret.*no user is there/ : '';
      matches(t, await hook(), { out });
    });
  }
});

t.test('an outage follows the mode that setup saved', async (t) => {
  for (const [onOutage, exitCode] of [
    ['allow', 0],
    ['deny', 2],
  ] as const) {
    await t.test(onOutage, async (t) => {
      const { state, halod, hook } = await startJob(t, onOutage);
      matches(t, await halod('setup', 'claude-code'), { out: /checked in enforce mode/ });
      state.replies['all'] = DOWN;
      matches(t, await hook(), { exitCode });
      state.aheadMs = 3_600_000;
      matches(t, await hook(), { exitCode }, 'also without a valid token');
    });
  }
});

t.test('a kill holds during an outage, and the issuer’s failure is no outage', async (t) => {
  const { state, hook } = await startJob(t);
  await hook();
  state.aheadMs = 3_600_000;
  state.replies['id'] = [401, {}];
  matches(t, await hook(), { exitCode: 2, err: /has expired, and cannot be renewed.*Set a ttl/ });
  state.replies = { token: problem(503, 'workload_keys_unavailable') };
  matches(t, await hook(), { exitCode: 2, err: /cannot fetch the keys of the job’s issuer/ });
  const rejections: Record<string, Reply>[] = [
    { calls: problem(403, 'agent_killed') },
    { token: problem(400, 'exchange_rejected') },
  ];
  for (const rejection of rejections) {
    state.replies = {};
    await hook();
    state.aheadMs += 3_600_000;
    state.replies = rejection;
    matches(t, await hook(), { exitCode: 2, err: /^Halos denied this call/ });
    state.replies = { all: DOWN };
    matches(t, await hook(), { exitCode: 2, err: /Halos is unavailable/ });
  }
});

t.test('the agent learns that no user is there, and no process is started', async (t) => {
  const { state, hook } = await startJob(t);
  state.replies['calls'] = [200, { decision: 'deny', reasons: ['confirmation_required'] }];
  matches(t, await hook(), { out: /no user is there to confirm/ });
  state.replies['calls'] = [200, { decision: 'needs_approval', approval: 'ref' }];
  state.replies['ref'] = problem(403, 'agent_killed');
  matches(t, await hook(), { out: /not approved in time/ });
  matches(t, await hook('1m'), { exitCode: 2, err: /agent_killed/ });
  t.equal(state.detached, 0);
});

t.test('setup installs the hook if the workload opted in, or if it is required', async (t) => {
  const { state, halod, settings } = await startJob(t);
  const setup = (...more: string[]) => halod('setup', 'claude-code', ...more);
  state.replies['token'] = problem(400, 'invalid_target');
  matches(t, await setup('--hooks-only'), { exitCode: 2, err: /add halo:hooks to the workload/ });
  matches(t, await setup('--wait', '1h'), { exitCode: 2, err: /--wait/ });
  state.replies = { all: DOWN };
  matches(t, await setup(), { exitCode: 1, err: /nothing was set up/ });
  matches(t, await setup('--with-hook', '--wait', '8m'), { exitCode: 0, err: /not verified/ });
  t.strictSame(Object.keys(settings().hooks), ['PreToolUse']);
  matches(t, JSON.stringify(settings().hooks), /hook claude-code --workload .* --wait 8m/);
});

t.test('a job’s saved tokens work without its variables, which are not saved', async (t) => {
  const { home, state, environment, inFolder } = await startJob(t);
  environment['GITHUB_ENV'] = join(home, 'variables');
  // The test's home is in this project's checkout.
  state.directory = tmpdir();
  matches(t, await inFolder('setup', 'claude-code'), { exitCode: 0, err: '' });
  t.strictSame(readdirSync(home).sort(), ['job', 'variables']);
  t.equal(
    readFileSync(join(home, 'variables'), 'utf8'),
    `HALO_JOB_DIR=${join(home, 'job')}\nCLAUDE_CONFIG_DIR=${join(home, 'job/.claude')}\n`,
  );
  const files = readdirSync(home, { recursive: true, encoding: 'utf8' })
    .map((name) => join(home, name))
    .filter((path) => statSync(path).isFile());
  t.notOk(files.some((path) => readFileSync(path, 'utf8').includes('first job')));
  environment['ACTIONS_ID_TOKEN_REQUEST_TOKEN'] = undefined;
  const hook = () => inFolder('hook', 'claude-code');
  state.aheadMs = 14.5 * 60_000;
  matches(t, await hook(), { exitCode: 0, out: '' });
  for (const audience of ['halo:gateway', 'halo:egress']) {
    matches(t, await inFolder('token', '--audience', audience), { out: 'a\n' });
  }
  state.aheadMs = 16 * 60_000;
  matches(t, await hook(), { exitCode: 2, err: /Set a ttl in workloads.yaml/ });
});

t.test('a token declares the guard only for a session that has the job’s hook', async (t) => {
  const { home, url, event, environment, inFolder } = await startJob(t);
  const settings = join(home, 'job/.claude/settings.json');
  const token = async (...more: string[]) =>
    (await inFolder('token', '--audience', 'halo:gateway', ...more)).out.trim();
  const ofHelper = () => token('--guard-of', 'claude-code');
  await inFolder('setup', 'claude-code');
  matches(t, JSON.parse(readFileSync(settings, 'utf8')).apiKeyHelper, /--guard-of claude-code/);
  event.tool_input.command = `echo ${placeholderOf('GitHub token', guardTagOf(url))}`;
  matches(t, await inFolder('hook', 'claude-code'), { out: /placeholder of a hidden secret/ });
  for (const credential of ['first job', undefined]) {
    environment['ACTIONS_ID_TOKEN_REQUEST_TOKEN'] = credential;
    environment['CLAUDE_CONFIG_DIR'] = undefined;
    t.equal(await ofHelper(), 'a', 'without the job’s settings');
    environment['CLAUDE_CONFIG_DIR'] = join(home, 'job/.claude');
    t.equal(await ofHelper(), guardTagOf(url));
    t.equal(await token(), 'a', 'for another program');
    environment['CLAUDE_CODE_SIMPLE'] = '1';
    t.equal(await ofHelper(), 'a', 'with --bare');
    environment['CLAUDE_CODE_SIMPLE'] = undefined;
  }
  mkdirSync(join(home, '.claude'));
  writeFileSync(join(home, '.claude/settings.json'), '{"disableAllHooks": true}');
  t.equal(await ofHelper(), 'a', 'in a project that turns hooks off');
});

t.test('setup warns of a job’s folder in the checkout', async (t) => {
  const { home, inFolder } = await startJob(t);
  mkdirSync(join(home, '.git'));
  writeFileSync(join(home, '.git/HEAD'), 'ref: refs/heads/main\n');
  matches(t, await inFolder('setup', 'claude-code'), { exitCode: 0, err: /is in the checkout/ });
});

t.test('finish fails if another job has taken over the folder', async (t) => {
  const { environment, inFolder, finish } = await startJob(t);
  await inFolder('setup', 'claude-code');
  environment['ACTIONS_ID_TOKEN_REQUEST_TOKEN'] = 'second job';
  await inFolder('setup', 'claude-code');
  environment['ACTIONS_ID_TOKEN_REQUEST_TOKEN'] = 'first job';
  matches(t, await finish(), { exitCode: 2, err: /give each job its own --job-dir/ });
  environment['ACTIONS_ID_TOKEN_REQUEST_TOKEN'] = 'second job';
  matches(t, await finish(), { exitCode: 0 });
});

t.test('without --job-dir, no job uses the tokens of another on its runner', async (t) => {
  const { home, environment, halod, hook } = await startJob(t);
  matches(t, await hook(), { exitCode: 0 }, 'this token is in the shared state directory');
  environment['RUNNER_TEMP'] = join(home, 'first');
  await halod('setup', 'claude-code');
  environment['ACTIONS_ID_TOKEN_REQUEST_TOKEN'] = undefined;
  matches(t, await hook(), { exitCode: 0 });
  for (const temporary of [join(home, 'second'), undefined]) {
    environment['RUNNER_TEMP'] = temporary;
    matches(t, await hook(), { exitCode: 2, err: /no token from its issuer/ });
  }
});

t.test('a job outlasts the ID token in its file', async (t) => {
  const { home, url, state, run } = await startJob(t);
  const claims = Buffer.from(JSON.stringify({ exp: Date.now() / 1_000 + 300 }));
  writeFileSync(join(home, 'id-token'), `e30.${claims.toString('base64url')}.signature`);
  const options = ['--workload', join(home, 'id-token'), '--url', url, '--job-dir', home];
  await run('setup', 'claude-code', ...options);
  state.aheadMs = 14.5 * 60_000;
  state.replies['token'] = problem(400, 'exchange_rejected');
  matches(t, await run('hook', 'claude-code', ...options), { exitCode: 0, out: '' });
  matches(t, await run('token', '--audience', 'halo:gateway', ...options), { out: 'a\n' });
});

t.test('finish fails for a blocked call, but not for one that was approved later', async (t) => {
  const { home, event, state, inFolder, finish } = await startJob(t);
  const hookWith = (reply: Reply, command: string) => {
    state.replies['calls'] = reply;
    event.tool_input.command = command;
    return inFolder('hook', 'claude-code', '--wait', '0s');
  };
  const pending: Reply = [200, { decision: 'needs_approval', reasons: ['hold'], approval: 'a' }];
  const approved: Reply = [200, { decision: 'allow', reasons: ['hold'], approval: 'a' }];
  matches(t, await finish(), { exitCode: 2, err: /no job is set up/ });
  await inFolder('setup', 'claude-code');
  await hookWith(pending, 'deploy');
  await hookWith(approved, 'deploy');
  await hookWith([200, { decision: 'allow', reasons: ['no'], observed: 'deny' }], 'watched');
  state.replies['run'] = [404, { code: 'not_found' }];
  matches(t, await finish(), {
    exitCode: 0,
    out: /Approved: .*\nAllowed only by observe mode: .*\nThe cost is unknown: .*a proxy/,
  });
  t.notOk(existsSync(join(home, 'job/.halod/token-job-hook')));
  const denied: Reply = [200, { decision: 'deny', reasons: ['no'], message: '##[error]\n::x::' }];
  for (const reply of [pending, denied, problem(403, 'agent_killed')]) {
    await inFolder('setup', 'claude-code');
    await hookWith(reply, 'deploy');
    await hookWith(approved, 'another');
    const { exitCode, out } = await finish();
    matches(t, { exitCode, out }, { exitCode: 1, out: /Failed: 1 tool call was blocked\.\n$/ });
    t.notMatch(out, /##\[|^::/m);
  }
});

t.test('finish fails if a transcript of this job has a call that the hook lacks', async (t) => {
  const { home, event, inFolder, finish } = await startJob(t);
  const transcribe = (folder: string, id: string, cwd: string) => {
    const blocks = [
      { type: 'tool_use', name: 'Bash', id },
      { type: 'tool_result', tool_use_id: id },
    ];
    const timestamp = new Date().toISOString();
    const lines = blocks.map((one) =>
      JSON.stringify({ cwd, timestamp, message: { content: [one] } }),
    );
    mkdirSync(join(home, folder, 'projects'), { recursive: true });
    writeFileSync(join(home, folder, 'projects', `${id}.jsonl`), lines.join('\n'));
  };
  await inFolder('setup', 'claude-code');
  Object.assign(event, { tool_use_id: 'checked' });
  await inFolder('hook', 'claude-code');
  transcribe('job/.claude', 'checked', home);
  transcribe('.claude', 'of-another-job', '/elsewhere');
  matches(t, await finish(), { exitCode: 0 });
  transcribe('job/.claude', 'unchecked', home);
  transcribe('.claude', 'without-the-variables', home);
  matches(t, await finish(), { exitCode: 1, out: /Ran without the hook: 2\./ });
});

t.test('setup does not pass on the variable with which Claude Code creates files', async (t) => {
  const { home, environment, inFolder } = await startJob(t);
  const bin = mkdtempSync(join(tmpdir(), 'halos-bin-'));
  t.teardown(() => rmSync(bin, { recursive: true }));
  const script = '#!/bin/sh\necho "[$CLAUDE_CODE_SUBPROCESS_ENV_SCRUB]" > "$HOME/seen"\n';
  writeFileSync(join(bin, 'claude'), script, { mode: 0o700 });
  Object.assign(environment, { PATH: bin, CLAUDE_CODE_SUBPROCESS_ENV_SCRUB: '1' });
  await inFolder('setup', 'claude-code');
  t.equal(readFileSync(join(home, 'seen'), 'utf8'), '[]\n');
});

t.test('every coding agent gets the hook in a job', async (t) => {
  for (const agent of CODING_AGENTS) {
    const hooks = SETUP_PARTS[agent]
      .settings({
        agent,
        home: '/Users/a',
        environment: {},
        halod: (...words) => ['halod', ...words],
        workload: ['--workload', 'token'],
        gatewayUrl: undefined,
        hookMode: 'enforce',
        allowsWebSearch: false,
        mcp: [],
      })
      .filter(isToolHook);
    matches(t, JSON.stringify(hooks), containing('--workload'), agent);
  }
});

t.test('an administrator’s HALO_URL keeps a device’s hook on the fast path', async (t) => {
  t.ok(plainHookOptions(['hook', 'codex'], { HALO_URL: 'https://halo.example.com' }));
});
