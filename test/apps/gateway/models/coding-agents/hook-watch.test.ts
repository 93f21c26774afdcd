import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { JsonObject } from '#apps/gateway/http/json-object.js';
import { HookWatch } from '#apps/gateway/models/coding-agents/hook-watch.js';
import { systemClock } from '#runtime/time/clock.js';

const CALLER = { device: 'd', user: 'ann', agent: 'claude-code', teams: [] };

/** Each request arrives a second after the one before it. */
function watching(caller: object = CALLER) {
  let nowMs = 0;
  const reports = [] as number[];
  const outage = { isUp: true };
  const server = {
    isMissing: false,
    check: async (results: any) => reports.push(results.withinMs) > 0 && server.isMissing,
  };
  const watch = new HookWatch(server, outage, { ...systemClock, monotonicMs: () => nowMs });
  const request = (body: object): void => {
    nowMs += 1_000;
    watch.observe({ ...CALLER, ...caller }, 's', new JsonObject(Buffer.from(JSON.stringify(body))));
  };
  const converse = (body: (turns: number) => object): number[] => {
    for (let turns = 0; turns <= 5; turns += 1) request(body(turns));
    return reports;
  };
  return { watch, server, reports, outage, request, converse };
}

function claude(turns: number, { name = 'Bash', thread = 't', is_error = false } = {}): object {
  const messages = Array.from({ length: turns }, (_, at) => [
    { content: [{ type: 'tool_use', id: thread + at, name }] },
    { content: [{ type: 'tool_result', tool_use_id: thread + at, is_error }] },
  ]);
  return { messages: [{ content: 'Hello' }, ...messages.flat()] };
}

function codex(turns: number, script: string, ...texts: string[]): object {
  const input = Array.from({ length: turns }, (_, at) => [
    { type: 'custom_tool_call', id: `i${at}`, call_id: `c${at}`, name: 'exec', input: script },
    { type: 'custom_tool_call_output', call_id: `c${at}`, output: texts.map((text) => ({ text })) },
  ]);
  return { input: input.flat() };
}

t.test('three new successful results are reported, with the time since the mark', async (t) => {
  t.strictSame(watching().converse(claude), [3_000]);
  const run = 'await tools.exec_command({cmd: "ls"})';
  t.strictSame(
    watching({ agent: 'codex' }).converse((n) => codex(n, run, 'Script completed')),
    [3_000],
  );
});

t.test('a workload’s own agent is reported under any name, but not its sub-agents', async (t) => {
  const job = { device: undefined, user: undefined, workload: 'ci', agent: 'bot' };
  t.strictSame(watching({ ...job, chain: ['bot'] }).converse(claude), [3_000]);
  t.strictSame(watching({ ...job, chain: ['parent', 'bot'] }).converse(claude), []);
});

t.test('results that do not imply a hook call are not reported', async (t) => {
  const run = 'await tools.exec_command({cmd: "ls"})';
  const cases: Record<string, (turns: number) => object> = {
    errors: (n) => claude(n, { is_error: true }),
    'tools that may skip hooks': (n) => claude(n, { name: 'ToolSearch' }),
    'a resumed session, or a retried request': () => claude(40),
    'parallel sub-agents': (n) => claude(1, { thread: `agent-${n}` }),
    'a script without tools': (n) => codex(n, 'text(1)', 'Script completed'),
    'a failed script': (n) => codex(n, run, 'Script failed'),
    'a caught denial': (n) => codex(n, run, 'Script completed', 'blocked by PreToolUse hook: no'),
    'odd bodies': (n) => ({ messages: [null, n, { content: [null, { id: 'x' }] }], input: 'text' }),
  };
  for (const [name, body] of Object.entries(cases))
    t.strictSame(watching().converse(body), [], name);
  t.strictSame(watching({ agent: 'support-bot' }).converse(claude), [], 'another agent');
  const { outage, request, reports } = watching();
  for (const turns of [1, 2, 3, 4, 5]) {
    outage.isUp = turns !== 3;
    request(claude(turns));
  }
  t.strictSame(reports, [], 'calls during an outage');
});

t.test('a session counts as missing its hook from the server’s answer on', async (t) => {
  const { watch, server, converse } = watching();
  server.isMissing = true;
  t.notOk(watch.isMissing(CALLER, 's'));
  converse(claude);
  await setImmediate();
  t.strictSame([watch.isMissing(CALLER, 's'), watch.isMissing(CALLER, 'other')], [true, false]);
});
