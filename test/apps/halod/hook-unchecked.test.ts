/** The warning and the count of tool calls that an outage allows. No command is run. */
import { once } from 'node:events';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { UNCHECKED_REPORT_KIND, uncheckedCallsIn } from '#coding-agents/unchecked-calls.js';
import { matches } from '../../fixtures/match.js';
import { laptop, problem, reply } from './fixtures/outage-laptop.js';
import { enrolledAt } from './fixtures/scripted-server.js';

const DOWN = problem(503, 'store_unavailable');
const TEXT =
  'Halos is unavailable, so tool calls run unchecked until it responds again. ' +
  'Their number will be reported to your administrator.';
const SYSTEM_MESSAGE = `${JSON.stringify({ systemMessage: TEXT })}\n`;
const PROGRESS = `${JSON.stringify({ type: 'progress', message: TEXT })}\n`;
const PRINT_MODE = { CLAUDE_CODE_ENTRYPOINT: 'sdk-cli' };

async function duringOutage(t: Test) {
  const scene = await laptop(t);
  const { state, run, eventOf } = scene;
  state.all = DOWN;
  const output = async (client = 'claude-code', event: object = eventOf(), variables = {}) => {
    const { exitCode, out, err } = await run(['hook', client, '--wait', '0s'], event, variables);
    t.equal(exitCode, 0, err);
    return out;
  };
  /** Runs one round of the daemon, and returns the totals that it has sent. */
  const report = async (): Promise<unknown[]> => {
    state.reports = [];
    await run(['run', '--once']);
    const sent = state.reports.filter(({ kind }) => kind === UNCHECKED_REPORT_KIND);
    return [...new Set(sent.map(({ data }) => data['calls']))];
  };
  return { ...scene, output, report };
}

t.test('a call shows a warning without a decision, once per outage', async (t) => {
  const { state, home, eventOf, output } = await duringOutage(t);
  const args = { command: 'ls' };
  const openCode = { tool: 'bash', args, sessionID: 's', directory: home, servers: [] };
  for (const [client, event, expected] of [
    ['claude-code', eventOf(), SYSTEM_MESSAGE],
    ['codex', eventOf(), SYSTEM_MESSAGE],
    ['opencode', { isInteractive: true, ...openCode }, PROGRESS],
  ] as const) {
    state.all = DOWN;
    t.equal(await output(client, event), expected, client);
    t.equal(await output(client, event), '');
    state.all = undefined;
    t.equal(await output(client, event), '');
  }
});

t.test('Copilot CLI shows the warning with the next prompt, once', async (t) => {
  const { home, output, run } = await duringOutage(t);
  const event = { sessionId: 's', cwd: home, toolName: 'bash', toolArgs: { command: 'ls' } };
  const variables = { COPILOT_LOADER_PID: '7', COPILOT_PROJECT_DIR: home };
  const prompt = { hook_event_name: 'UserPromptSubmit', timestamp: '2026-01-01T00:00:00Z' };
  const silent = { exitCode: 0, out: '', err: '' };
  const warning = { exitCode: 2, out: '', err: /^Halos: Some tool calls ran unchecked/ };
  for (const shown of [warning, silent]) {
    t.equal(await output('copilot', event, variables), '');
    const asGuest = await run(['prompt', 'claude-code'], prompt, variables);
    matches(t, asGuest, silent, 'Claude Code’s hook, which it also runs, leaves the warning');
    matches(t, await run(['prompt', 'copilot'], prompt), silent, 'so does a session with -p');
    matches(t, await run(['prompt', 'copilot'], prompt, variables), shown);
  }
});

t.test('a session that shows no messages leaves the warning to one that does', async (t) => {
  const { state, eventOf, output, run } = await duringOutage(t);
  const prompt = async (variables = {}) =>
    (await run(['prompt', 'claude-code'], {}, variables)).out;
  t.equal(await output('claude-code', eventOf(), PRINT_MODE), '');
  t.equal(await output(), SYSTEM_MESSAGE);
  t.equal(await prompt(), '', 'a warning that was shown is not pending');

  state.all = undefined;
  await output();
  state.all = DOWN;
  await output('claude-code', eventOf(), PRINT_MODE);
  state.all = undefined;
  await output('claude-code', eventOf(), PRINT_MODE);
  t.equal(await prompt(PRINT_MODE), '');
  matches(t, await prompt(), /Some tool calls ran unchecked while Halos was unavailable/);
  t.equal(await prompt(), '');
});

t.test('the warning is repeated on the next working day', async (t) => {
  const { state, output } = await duringOutage(t);
  await output();
  state.elapsedMs += 9 * 3_600_000;
  t.equal(await output(), SYSTEM_MESSAGE);
});

t.test('the total of unchecked calls is reported until the server has it', async (t) => {
  const { state, output, report } = await duringOutage(t);
  const outputs = await Promise.all([output(), output(), output()]);
  t.equal(outputs.join(''), SYSTEM_MESSAGE, 'concurrent calls warn once');
  t.strictSame(await report(), [3], 'this report fails');
  state.all = undefined;
  await output();
  t.strictSame(await report(), [3]);
  t.strictSame(await report(), []);
  state.all = DOWN;
  await output();
  state.all = undefined;
  t.strictSame(await report(), [4]);
});

t.test('observe mode, which would allow the calls anyway, neither warns nor counts', async (t) => {
  const { state, output, report } = await duringOutage(t);
  state.all = reply(200, { decision: 'allow', observed: 'deny', onOutage: 'allow' });
  await output();
  state.all = DOWN;
  t.equal(await output(), '');
  state.all = undefined;
  t.strictSame(await report(), []);
  await output();
  state.all = DOWN;
  t.equal(await output(), SYSTEM_MESSAGE, 'enforce mode warns again');
});

t.test('a call that a gateway decides is unchecked only if it has SQL', async (t) => {
  const { state, eventOf, run, report } = await duringOutage(t);
  const args = ['hook', 'codex', '--wait', '0s', '--gateway-mcp', 'ops'];
  const event = eventOf('mcp__ops__query');
  matches(t, await run(args, event), { exitCode: 0, out: /^$/ });
  const withSql = { ...event, tool_input: { sql: 'DROP TABLE orders' } };
  t.equal((await run(args, withSql)).out, SYSTEM_MESSAGE);
  state.all = undefined;
  t.strictSame(await report(), [1]);
});

t.test('an old outage whose record cannot be removed does not hide the warning', async (t) => {
  const { state, stateDirectory, output } = await duringOutage(t);
  // Unlike a read-only file, a directory cannot be unlinked even by root.
  mkdirSync(join(stateDirectory.path, 'hook-in-outage'));
  state.elapsedMs += 9 * 3_600_000;
  t.equal(await output(), SYSTEM_MESSAGE);
});

t.test('the warning accompanies the notice of a stopped server on this machine', async (t) => {
  const { home, eventOf, output, run } = await duringOutage(t);
  await output('claude-code', eventOf(), PRINT_MODE);
  const listener = createServer().listen(0, '127.0.0.1');
  await once(listener, 'listening');
  enrolledAt(home, `http://127.0.0.1:${(listener.address() as AddressInfo).port}`);
  await once(listener.close(), 'close');
  const { out } = await run(['prompt', 'claude-code']);
  matches(t, out, /Halos is not running at .*Some tool calls ran unchecked/);
});

t.test('a damaged count still gives a report that the server can read', async (t) => {
  const { state, stateDirectory, clock, output, report } = await duringOutage(t);
  await output();
  const { path } = stateDirectory;
  const name = readdirSync(path).find((one) => one.startsWith('hook-unchecked'))!;
  for (const damaged of ['999999999999999\n', '-00000000000001\n', '\0'.repeat(16), '00179']) {
    writeFileSync(join(path, name), damaged);
    state.all = DOWN;
    await output();
    const lastAtMs = clock.wallMs();
    state.all = undefined;
    await report();
    const { data = {} } = state.reports.find(({ kind }) => kind === UNCHECKED_REPORT_KIND) ?? {};
    t.strictSame(uncheckedCallsIn(data), { calls: 2, firstAtMs: 0, lastAtMs });
    state.elapsedMs += 1_000;
  }
});

t.test('a subagent of Claude Code leaves the warning to the main conversation', async (t) => {
  const { eventOf, output } = await duringOutage(t);
  t.equal(await output('claude-code', { ...eventOf(), agent_id: 'a1' }), '');
  t.equal(await output(), SYSTEM_MESSAGE);
});
