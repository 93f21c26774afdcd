/** Which changes are a session's own. The records have the forms that the real agents write. */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { Authorship } from '#apps/halod/hook/authorship.js';
import { SessionActivity } from '#apps/halod/hook/session-activity.js';
import { CODING_AGENTS, type CodingAgent, type PerAgent } from '#coding-agents/names.js';
import { HOOK_PARTS } from '#coding-agents/registry/hook.js';

const RESULT = { message: { content: [{ type: 'tool_result', tool_use_id: 'c' }] } };
const ITEM = { payload: { type: 'item_completed', item: { id: 'c' } } };
const TURN_END = { type: 'assistant.turn_end' };
const LOGS: PerAgent<{ call: string; end: object; background: object[]; exit: object }> = {
  'claude-code': {
    call: 'c',
    end: RESULT,
    background: [{ ...RESULT, toolUseResult: { backgroundTaskId: 'b' } }],
    exit: { content: '<task-notification><task-id>b</task-id><status>completed</status>' },
  },
  codex: {
    call: 'c',
    end: ITEM,
    background: [
      { payload: { type: 'custom_tool_call_output', output: [{ text: '{"session_id":7}' }] } },
      { payload: { type: 'task_complete' } },
    ],
    exit: ITEM,
  },
  copilot: {
    call: '',
    end: TURN_END,
    background: [
      { data: { result: { content: '<command started in background with shellId: 1>' } } },
      TURN_END,
    ],
    exit: { data: { kind: { type: 'shell_completed', shellId: '1' } } },
  },
  opencode: {
    call: 's c',
    end: { session: 's', call: 'c' },
    background: [{ session: 's', call: 'c', task: 'b' }, { session: 's' }],
    exit: { session: 's', call: 'c' },
  },
};

/** Times are minutes since the session's first prompt. Each hook has only the files to go by. */
function begin(t: Test, agent: CodingAgent) {
  const state = t.testdir();
  const start = Date.now();
  const msOf = (minute: number): number => start + minute * 60_000;
  const source = { id: 's', start, log: join(state, 'log'), call: LOGS[agent].call };
  const hookAt = (minute: number, more = {}) =>
    new SessionActivity(state, { ...source, ...more }, HOOK_PARTS[agent].timeline, {
      wallMs: () => msOf(minute),
    });
  const log = (minute: number, record: object): void =>
    appendFileSync(
      source.log,
      `${JSON.stringify({ timestamp: new Date(msOf(minute)), ...record })}\n`,
    );
  const ownOf = (minutes: number[], more = {}): number[] =>
    minutes.filter((minute) => hookAt(9_999, more).includes(msOf(minute)));
  hookAt(0).notePrompt();
  return { state, msOf, hookAt, log, ownOf };
}

for (const agent of CODING_AGENTS) {
  t.test(`${agent} owns only the times of its calls and background tasks`, async (t) => {
    const { hookAt, log, ownOf } = begin(t, agent);
    hookAt(10).noteCall(false);
    log(20, LOGS[agent].end);
    hookAt(30).noteCall(false);
    for (const record of LOGS[agent].background) log(31, record);
    hookAt(40).notePrompt();
    t.strictSame(ownOf([-5, 5, 15, 25, 35, 45, 55]), [15, 35, 45, 55]);
    log(50, LOGS[agent].exit);
    t.strictSame(ownOf([-5, 5, 15, 25, 35, 45, 55]), [15, 35, 45]);
  });
}

t.test('a call whose end is not logged lasts until the next prompt', async (t) => {
  const { hookAt, log, ownOf } = begin(t, 'codex');
  hookAt(10).noteCall(false);
  hookAt(20).notePrompt();
  hookAt(30).notePrompt();
  t.strictSame(ownOf([15, 25]), [15]);
  log(40, ITEM);
  t.strictSame(ownOf([15, 25]), [15, 25], 'unless the log later shows that it was still running');
});

t.test('a sub-agent of a sub-agent shares the session', async (t) => {
  const { hookAt, log, ownOf } = begin(t, 'copilot');
  hookAt(10).noteCall(false);
  log(20, TURN_END);
  hookAt(30, { id: 'child', parent: 's' }).notePrompt();
  t.strictSame(ownOf([5, 15, 25], { id: 'grandchild', parent: 'child', start: undefined }), [15]);
});

t.test('a process that a command leaves behind counts for 12 hours', async (t) => {
  const { state, hookAt, ownOf } = begin(t, 'codex');
  const run = (minute: number, command: string): void => {
    const actions = [{ action: 'shell:run', resource: 'a' }] as const;
    new Authorship(state, hookAt(minute)).noteCall({ actions, arguments: { command } });
    hookAt(minute + 1).notePrompt();
  };
  run(10, 'a && b "c & d" 2>&1; e & wait');
  run(20, 'nohup a > log 2>&1 & kill -0 $! && kubectl wait pod/a');
  t.strictSame(ownOf([15, 25, 800]), [25]);
});

t.test('a file that another session writes during a call is not the caller’s', async (t) => {
  const { state, hookAt, msOf } = begin(t, 'codex');
  hookAt(0).noteCall(false);
  const names = [...Array.from({ length: 100 }, (_, at) => `file${at}`), 'theirs'];
  const actions = names.map(
    (name) => ({ action: 'file:write', resource: `/shop/${name}`, inside: true }) as const,
  );
  const other = new Authorship(state, hookAt(0, { id: 'other' }));
  other.noteCall({ actions, arguments: {} });
  const own = new Authorship(state, hookAt(6));
  t.equal(own.isOwn('/shop/theirs', msOf(5)), false);
  t.equal(own.isOwn('/shop/mine', msOf(5)), true);
  t.equal(other.isOwn('/shop/theirs', msOf(5)), true);
});
