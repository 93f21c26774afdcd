import t from 'tap';
import type { HookBody } from '#apps/halod/hook/event.js';
import { withFallback } from '#apps/halod/hook/older-servers.js';
import { CallError } from '#apps/halod/server-client.js';
import { unknownFieldsOf } from '#client/api/unknown-fields.js';
import { rejectsWith } from '#test/fixtures/match.js';

const ACTION = { action: 'shell:run', destinations: ['host=db'], targets: ['db'], readOnly: true };
const BODY = { agent: 'codex', project: '/app', actions: [ACTION] } as unknown as HookBody;

/** A server that rejects each call whose action has the field of this error. */
function serverWith(error: { pointer: string; detail: string; code?: string }) {
  const sent: object[] = [];
  const send = async ({ actions: [action] }: HookBody) => {
    sent.push(action!);
    if (!(error.pointer.split('/').at(-1)! in action!)) return { decision: 'allow' } as const;
    const unknownFields = unknownFieldsOf({ errors: [error] });
    throw Object.assign(new CallError('', 422, 'validation_failed'), { unknownFields });
  };
  return { sent, send };
}

t.test('a hook leaves out only the fact that a server does not know', async (t) => {
  const pointer = '/actions/0/destinations';
  const { destinations: _, ...known } = ACTION;
  for (const error of [
    { pointer, detail: 'in any words', code: 'unknown_field' },
    { pointer, detail: 'must be omitted: unknown field' },
  ]) {
    const { sent, send } = serverWith(error);
    t.equal((await withFallback(BODY, send)).decision, 'allow');
    t.strictSame(sent, [ACTION, known]);
  }
});

t.test('a hook sends nothing further if a fact is invalid, or another field unknown', async (t) => {
  for (const error of [
    { pointer: '/actions/0/destinations', detail: 'must be a list of at most 32 names' },
    { pointer: '/actions/0/action', detail: 'must be omitted', code: 'unknown_field' },
  ]) {
    const { sent, send } = serverWith(error);
    await rejectsWith(t, withFallback(BODY, send), { code: 'validation_failed' });
    t.strictSame(sent, [ACTION]);
  }
});

t.test('a server that lacks one of the first facts gets none, and no project', async (t) => {
  const actions = [{ ...ACTION, subcommands: ['git'] }];
  const bodies: object[] = [];
  const { send } = serverWith({ pointer: '/actions/0/subcommands', detail: 'unknown field' });
  await withFallback({ ...BODY, actions } as unknown as HookBody, (body) => {
    bodies.push(body);
    return send(body);
  });
  t.strictSame(bodies.slice(1), [{ agent: 'codex', actions: [{ action: 'shell:run' }] }]);
});

t.test('no field counts as unknown in a request that has another fault', async (t) => {
  const errors = [
    { pointer: '/agent', detail: 'must be claude-code or codex' },
    { pointer: '/actions/0/unrecoverable', detail: 'must be omitted: unknown field' },
  ];
  t.strictSame(unknownFieldsOf({ errors }), []);
});
