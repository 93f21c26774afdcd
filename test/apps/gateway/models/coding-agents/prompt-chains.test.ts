import t from 'tap';
import { JsonObject } from '#apps/gateway/http/json-object.js';
import { promptIdOf } from '#apps/gateway/http/prompt-id.js';
import { PromptChains } from '#apps/gateway/models/coding-agents/prompt-chains.js';

const WAKE_UP = '<system-reminder>\n[SYSTEM NOTIFICATION - NOT USER INPUT]\n<task-notification>';

function turn(...texts: string[]): JsonObject {
  const content = texts.map((text) => ({ type: 'text', text }));
  const messages = [null, { role: 'user', content }, { role: 'system', content: 'A reminder' }];
  return new JsonObject(Buffer.from(JSON.stringify({ messages })));
}

t.test('a wake-up and its sub-agents count toward the session’s last real prompt', async (t) => {
  const chains = new PromptChains();
  const calls = [
    ['ann', 'first', turn('Fix the tests'), 'first'],
    ['bob', 'other', turn(WAKE_UP), 'other'],
    ['ann', 'wake-1', turn('A reminder', WAKE_UP), 'first'],
    ['ann', 'wake-1', turn('A sub-agent’s task'), 'first'],
    ['ann', 'wake-2', turn(WAKE_UP), 'first'],
    ['ann', 'second', turn(WAKE_UP, 'Continue'), 'second'],
    ['ann', 'first', turn('An older sub-agent'), 'first'],
    ['ann', 'wake-3', turn(WAKE_UP), 'second'],
    ['ann', 'third', turn(`What does this mean? ${WAKE_UP}`), 'third'],
  ] as const;
  for (const [session, id, body, root] of calls)
    t.equal(chains.rootOf(session, id, body), root, id);
});

t.test('Claude Code’s scheduled turns count toward the user’s last message', async (t) => {
  const chains = new PromptChains();
  for (const [id, workload, root] of [
    ['loop', '', 'loop'],
    ['tick-1', ', workload/cron', 'loop'],
    ['tick-2', ', workload/cron', 'loop'],
    ['message', '', 'message'],
  ] as const) {
    const headers = { 'user-agent': `claude-cli/2.1.358 (external, cli${workload})` };
    t.equal(chains.rootOf('ann', id, turn('Check the build'), headers), root, id);
  }
});

t.test('the turns of Codex’s goals and schedules count toward one prompt', async (t) => {
  const chains = new PromptChains();
  for (const [id, trigger, source, root] of [
    ['goal-1', 'goal', 'user', 'goal-1'],
    ['title', 'user', 'system', 'title'],
    ['goal-2', 'goal', 'user', 'goal-1'],
    ['message', 'user', 'user', 'message'],
    ['goal-3', 'goal', 'user', 'message'],
    ['tick', 'automation_heartbeat_scheduled', 'user', 'message'],
    ['click', 'automation_heartbeat_run_now', 'user', 'click'],
  ] as const) {
    const metadata = JSON.stringify({ turn_trigger: trigger, thread_source: source });
    t.equal(chains.rootOf('ann', id, turn(), { 'x-codex-turn-metadata': metadata }), root, id);
  }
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
