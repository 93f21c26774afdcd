/** The hook and the setup of a CI job, with a scripted server and issuer. No command is run. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import t, { type Test } from 'tap';
import { plainHookOptions } from '#apps/halod/hook/command.js';
import { runHalod } from '#apps/halod/program.js';
import { CODING_AGENTS } from '#coding-agents/names.js';
import { SETUP_PARTS } from '#coding-agents/registry/setup.js';
import { isToolHook } from '#coding-agents/settings/hook-settings.js';
import { systemClock } from '#runtime/time/clock.js';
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
    /** By the last segment of the path, or `all`. */
    replies: {} as Record<string, Reply>,
  };
  const healthy = { decision: 'allow', mode: 'enforce', onOutage, issuer: 'i', value: 'subject' };
  const url = await serve(t, (request, response) => {
    const name = request.url?.split('?')[0]?.split('/').at(-1) ?? '';
    const scripted = state.replies[name] ?? (name === 'id' ? undefined : state.replies['all']);
    if (name === 'token' && !scripted) state.exchanges += 1;
    const [status, body] = scripted ?? [200, { access_token: 'a', expires_in: 900, ...healthy }];
    request.resume().on('end', () => response.writeHead(status).end(JSON.stringify(body)));
  });
  const environment = {
    HOME: home,
    PATH: process.env['PATH'],
    ACTIONS_ID_TOKEN_REQUEST_URL: `${url}/id`,
    ACTIONS_ID_TOKEN_REQUEST_TOKEN: 'first job',
  };
  const event = { session_id: 's', cwd: home, tool_name: 'Bash', tool_input: { command: 'ls' } };
  const host = {
    input: () => Readable.from([JSON.stringify(event)]),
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
  const halod = (...words: string[]) =>
    runInProcess(
      (args, console) => runHalod(args, { ...console, environment }, host),
      [...words, ...options, '--state-dir', join(home, '.halod')],
    );
  const hook = (wait = '0s') => halod('hook', 'claude-code', '--wait', wait);
  const settings = () => JSON.parse(readFileSync(join(home, '.claude/settings.json'), 'utf8'));
  return { state, environment, halod, hook, settings };
}

t.test('a token is reused until shortly before it expires, and by no later job', async (t) => {
  const { state, environment, hook } = await startJob(t);
  const exchanges: number[] = [];
  for (const minutes of [0, 13, 14.5]) {
    state.aheadMs = minutes * 60_000;
    matches(t, await hook(), { exitCode: 0, out: '' });
    exchanges.push(state.exchanges);
  }
  environment.ACTIONS_ID_TOKEN_REQUEST_TOKEN = 'second job';
  await hook();
  t.strictSame([...exchanges, state.exchanges], [1, 1, 2, 3]);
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
  matches(t, await hook(), { exitCode: 2, err: /no token from its issuer/ });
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
  matches(t, await setup(), { exitCode: 0, err: /there is no hook/ });
  t.equal(settings().hooks, undefined);
  matches(t, await setup('--with-hook', '--wait', '8m'), { exitCode: 0, err: /not verified/ });
  t.strictSame(Object.keys(settings().hooks), ['PreToolUse']);
  matches(t, JSON.stringify(settings().hooks), /hook claude-code --workload .* --wait 8m/);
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
