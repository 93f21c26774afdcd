/** The requests are shortened from those of Claude Code 2.1.358 and Codex 0.177.3. */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import t, { type Test } from 'tap';
import { JsonObject } from '#apps/gateway/http/json-object.js';
import { promptIdOf } from '#apps/gateway/http/prompt-id.js';
import { PromptChains } from '#apps/gateway/models/coding-agents/prompt-chains.js';

const WAKE_UP = '<system-reminder>\n[SYSTEM NOTIFICATION - NOT USER INPUT]\n<task-notification>';
const REMINDER = '<system-reminder>\nOther agents are active.\n</system-reminder>';
const PEER = 'Another Claude session sent a message:\n<cross-session-message from="beta">';
const FROM_LEAD = '<teammate-message teammate_id="team-lead">\nRun the tests.';
const TO_LEAD = 'Another Claude session sent a message:\n<teammate-message teammate_id="mate">';
const TOOL_RESULT = { type: 'tool_result', content: 'Passed' };
const TEAMMATE = subAgent('mate@team', 'teammate');
const GOAL = userItem('<codex_internal_context source="goal">\nContinue.');
const GOAL_CHANGE = userItem('<codex_internal_context source="user_goal">\nUser set the goal.');
const RESPONSE = { type: 'message', role: 'assistant', content: [{ text: 'Done.' }] };

interface Call {
  readonly headers: IncomingHttpHeaders;
  readonly body: object;
}

function subAgent(id: string, type: string): IncomingHttpHeaders {
  return {
    'x-claude-code-request-class': 'subagent',
    'x-claude-code-agent-id': id,
    'x-claude-code-agent-type': type,
  };
}

function claude(id: string | undefined, blocks: (string | object)[], more = {}): Call {
  const content = blocks.map((text) => (typeof text === 'string' ? { type: 'text', text } : text));
  const headers = {
    'user-agent': 'claude-cli/2.1.358 (external, cli)',
    'x-claude-code-session-id': 'session',
    'x-claude-code-request-class': 'main',
    'x-claude-code-prompt-id': id,
    ...more,
  };
  const messages = [null, { role: 'user', content }, { role: 'system', content: 'A reminder' }];
  return { headers, body: { messages } };
}

function userItem(text: string): object {
  return { type: 'message', role: 'user', content: [{ type: 'input_text', text }] };
}

function codex(id: string | undefined, trigger: string | undefined, input: object[], more = {}) {
  const turn = JSON.stringify({ turn_id: id, turn_trigger: trigger, ...more });
  return { headers: { 'session-id': 'session', 'x-codex-turn-metadata': turn }, body: { input } };
}

/** Sends the calls in order, and compares the prompts that they count toward. */
function checkRoots(t: Test, calls: readonly (readonly [Call, string | undefined])[]): void {
  const chains = new PromptChains();
  const roots = calls.map(([{ headers, body }]) => {
    const parsed = new JsonObject(Buffer.from(JSON.stringify(body)));
    return chains.rootOf('ann', { headers } as IncomingMessage, parsed);
  });
  t.strictSame(
    roots,
    calls.map(([, root]) => root),
  );
}

t.test('a wake-up and its sub-agents count toward the session’s last real prompt', async (t) => {
  checkRoots(t, [
    [claude('first', ['Fix the tests']), 'first'],
    [claude('other', [WAKE_UP], { 'x-claude-code-session-id': 'another' }), 'other'],
    [claude('wake-1', ['A reminder', WAKE_UP]), 'first'],
    [claude('wake-1', ['A sub-agent’s task']), 'first'],
    [claude('wake-2', [WAKE_UP]), 'first'],
    [claude('second', [WAKE_UP, 'Continue']), 'second'],
    [claude('first', ['An older sub-agent']), 'first'],
    [claude('wake-3', [WAKE_UP]), 'second'],
    [claude('third', [`What does this mean? ${WAKE_UP}`]), 'third'],
  ]);
});

t.test('turns from schedules and other sessions count toward the last prompt', async (t) => {
  const scheduled = { 'user-agent': 'claude-cli/2.1.358 (external, cli, workload/cron)' };
  const tagged = { 'user-agent': 'claude-cli/2.1.358 (external, cli, workload/interactive)' };
  checkRoots(t, [
    [claude('first', ['Check the build']), 'first'],
    [claude('tick', ['Check the build'], scheduled), 'first'],
    [claude('peer', [PEER, REMINDER]), 'first'],
    [claude('other', ['[MESSAGE FROM NON-USER SOURCE - NOT USER INPUT]\nA check']), 'first'],
    [claude('second', [PEER, 'Bob sent a message:\nPlease review.', REMINDER]), 'second'],
    [claude('tagged', ['Continue'], tagged), 'tagged'],
    [claude('image', [PEER, { type: 'image' }]), 'image'],
    [claude('shell', [PEER, '<bash-input>ls</bash-input>', '<bash-stdout>']), 'shell'],
  ]);
});

t.test('an agent team counts toward the last message that its user typed', async (t) => {
  const nested = { ...subAgent('a1', 'general-purpose'), 'x-claude-code-parent-agent-id': 'mate' };
  const compacted = { ...TEAMMATE, 'x-claude-code-context-compacted': 'auto' };
  const mention = '<teammate-message teammate_id="user">\nContinue';
  checkRoots(t, [
    [claude('first', ['Start a team']), 'first'],
    [claude(undefined, [FROM_LEAD, REMINDER], TEAMMATE), 'first'],
    [claude(undefined, [TOOL_RESULT], TEAMMATE), 'first'],
    [claude(undefined, ['A summary'], compacted), 'first'],
    [claude(undefined, ['TeammateIdle hook feedback:\nGo on'], TEAMMATE), 'first'],
    [claude(undefined, ['A task'], nested), 'first'],
    [claude(undefined, [TO_LEAD]), 'first'],
    [claude(undefined, ['A kind of turn that is not known yet']), 'first'],
    [claude(undefined, [mention], TEAMMATE), '3.1.mate@team.session'],
    [claude(undefined, [TO_LEAD]), '3.1.mate@team.session'],
    [claude(undefined, [FROM_LEAD, 'Continue'], TEAMMATE), '3.2.mate@team.session'],
    [claude('second', [TO_LEAD, 'Continue']), 'second'],
    [claude(undefined, [TOOL_RESULT], TEAMMATE), 'second'],
  ]);
});

t.test('text that arrives with a teammate’s tool results opens no cap', async (t) => {
  const result = { ...TOOL_RESULT, tool_use_id: 'call' };
  checkRoots(t, [
    [claude('first', ['Start a team']), 'first'],
    [claude(undefined, [result, 'The text of a command'], TEAMMATE), 'first'],
    [claude(undefined, [result, 'The text of a command', FROM_LEAD], TEAMMATE), 'first'],
    [claude(undefined, [result, 'The text of a command', 'Go on'], TEAMMATE), '2.call.session'],
  ]);
});

t.test('a typed command passes after a stopped prompt, although it has no ID', async (t) => {
  const output = '<local-command-stdout>Running in the background</local-command-stdout>';
  const nested = { ...subAgent('a4', 'general-purpose'), 'x-claude-code-parent-agent-id': 'a1' };
  const single = (kind: string) =>
    claude(undefined, ['A'], { 'x-claude-code-request-class': kind });
  checkRoots(t, [
    [claude('first', ['Fix the tests']), 'first'],
    [single('auxiliary'), undefined],
    [single('compaction'), undefined],
    [claude(undefined, ['Review'], subAgent('a1', 'custom')), 'commands.first'],
    [claude(undefined, ['Review'], subAgent('a2', 'fork')), 'commands.first'],
    [claude(undefined, ['A part'], nested), 'commands.first'],
    [claude('result', ['/review', output, WAKE_UP]), 'result'],
    [claude('wake', ['/review', output, WAKE_UP, WAKE_UP]), 'result'],
    [claude(undefined, [TOOL_RESULT], subAgent('a1', 'custom')), 'commands.first'],
    [claude(undefined, ['Review'], subAgent('a3', 'custom')), 'commands.result'],
  ]);
});

t.test('a client that sends no prompt IDs is never locked out', async (t) => {
  const newer = { 'user-agent': 'claude-cli/9.0.0 (external, cli)' };
  checkRoots(t, [
    [claude('first', ['Fix the tests']), 'first'],
    [claude(undefined, ['Continue'], { 'x-claude-code-request-class': undefined }), undefined],
    [claude(undefined, [TO_LEAD], { 'user-agent': 'a-script/1.0.0' }), undefined],
    [claude(undefined, [TO_LEAD], { 'x-claude-code-session-id': undefined }), undefined],
    [claude(undefined, ['Continue'], newer), undefined],
    [claude(undefined, [WAKE_UP], newer), undefined],
    [claude(undefined, [FROM_LEAD], newer), '3.1.lead.session'],
    [claude(undefined, [TOOL_RESULT], newer), '3.1.lead.session'],
    [claude(undefined, ['Continue'], newer), undefined],
    [claude(undefined, [TOOL_RESULT], newer), undefined],
    [claude(undefined, ['Continue', FROM_LEAD], newer), '3.2.lead.session'],
  ]);
});

t.test('a Codex goal has one cap from each time that its user sets or resumes it', async (t) => {
  const objective = { type: 'function_call_output', output: 'Keep going' };
  checkRoots(t, [
    [codex('first', 'user', [userItem('Hello')]), 'first'],
    [codex('set', 'goal', [RESPONSE, GOAL_CHANGE, objective, GOAL]), 'set'],
    [codex('title', undefined, [userItem('A title')], { thread_source: 'thread_title' }), 'title'],
    [codex('next', 'goal', [GOAL_CHANGE, GOAL, RESPONSE, GOAL]), 'set'],
    [codex('denied', 'goal', [GOAL_CHANGE, GOAL, GOAL]), 'set'],
    [codex('compacted', 'goal', [GOAL_CHANGE, userItem('A summary'), RESPONSE, GOAL]), 'set'],
    [codex('resumed', 'goal', [GOAL, GOAL_CHANGE, GOAL]), 'resumed'],
    [codex('message', 'user', [GOAL, userItem('Continue')]), 'message'],
    [codex('later', 'goal', [RESPONSE, GOAL]), 'message'],
  ]);
});

t.test('the input decides about a trigger of Codex that is not known', async (t) => {
  const event = userItem('<codex_internal_context source="event">');
  checkRoots(t, [
    [codex('first', 'composer', [userItem('Hello')]), 'first'],
    [codex('event', 'event', [event, { role: 'developer' }]), 'first'],
    [codex('mail', undefined, [{ type: 'agent_message' }]), 'first'],
    [codex(undefined, undefined, []), 'first'],
    [codex('tick', 'automation_heartbeat_scheduled', [userItem('Check')]), 'first'],
    [codex('click', 'automation_heartbeat_run_now', [userItem('Check')]), 'click'],
    [codex('compact', undefined, [GOAL], { request_kind: 'compaction' }), 'compact'],
  ]);
});

t.test(
  'a prompt ID is read from each client’s header, and an unusable one is ignored',
  async (t) => {
    const ofCodex = (text: string) => promptIdOf({ 'x-codex-turn-metadata': text });
    t.equal(promptIdOf({ 'x-claude-code-prompt-id': 'a' }), 'a');
    t.equal(promptIdOf({ 'x-halo-prompt': 'x'.repeat(129) }), undefined);
    t.equal(ofCodex('{"turn_id":"sub","root_turn_id":"root"}'), 'root');
    t.strictSame(
      ['{', '[]', '{"turn_id":7}', '{"turn_id":"a b"}'].map(ofCodex),
      Array(4).fill(undefined),
    );
  },
);
