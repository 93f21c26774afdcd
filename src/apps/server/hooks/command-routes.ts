/** Routes for commands whose text is in the activity log, and whose hash is in the audit log. */
import { optional } from 'superstruct';
import { calls } from '#actors/calls/contract.js';
import { decisions } from '#actors/decisions/contract.js';
import { decisionProblems } from '#actors/decisions/problems.js';
import { EVENT_BYTES_MAX } from '#audit/format/format.js';
import { httpProblems } from '#http/problems/problems.js';
import { asAdmin, defineRoute } from '#http/routes/route.js';
import { fields, name, opaque, userName } from '#http/schema/schema.js';
import { fieldProblem } from '#http/schema/validation.js';
import { problemError } from '#runtime/problem.js';
import { erasedCommands, session, verifiedCommand } from './schemas.js';

const verifyCommand = defineRoute({
  operationId: 'verifyCommand',
  summary: 'Check the text of an allowed command against the hash in its audit record',
  method: 'POST',
  path: '/api/v1/commands/{ref}/verify',
  callers: ['auditor'],
  repeat: 'safe',
  fencing: 'none',
  pathParameters: fields({ ref: name('The decision’s ref.') }),
  body: {
    struct: fields({
      command: optional(opaque(EVENT_BYTES_MAX, 'The text. Default: that in the activity log.')),
    }),
    example: { command: 'git status' },
    // JSON escapes can double the text.
    bytesMax: 2 * EVENT_BYTES_MAX,
  },
  answers: [{ status: 200, description: 'The result.', body: verifiedCommand }],
  problems: [decisionProblems.command_unknown, httpProblems.stale],
  handle: async ({ path: { ref }, body }, { ask }) => {
    const stored = async () => (await ask(calls).list({ filter: { requestId: ref }, limit: 1 }))[0];
    const command = body.command ?? (await stored())?.command;
    const verified = await ask(decisions).verifyCommand({ ref, command: command ?? '' });
    if (verified === null) throw problemError(decisionProblems.command_unknown);
    if (command === undefined) {
      const detail = 'The text has expired, was erased, or has not reached the activity log yet.';
      throw problemError(decisionProblems.command_unknown, detail);
    }
    return { status: 200, body: { command, verified } };
  },
});

const eraseCommands = defineRoute({
  operationId: 'eraseCommands',
  summary: 'Erase the text of commands from the activity log; every given field must match',
  method: 'POST',
  path: '/api/v1/commands/erase',
  callers: ['admin'],
  fencing: 'none',
  body: {
    struct: fields({
      decision: optional(name('The decision’s ref, which is also the call’s request ID.')),
      user: optional(userName()),
      session: optional(session),
      reason: name('The reason, recorded in the audit log.'),
    }),
    example: { user: 'ann', reason: 'A password was not masked.' },
  },
  answers: [{ status: 200, description: 'The call records stay.', body: erasedCommands }],
  problems: [httpProblems.stale, httpProblems.evidence_too_large, httpProblems.evidence_invalid],
  handle: async (call, { ask }) => {
    const { decision, user, session, reason } = call.body;
    if ((decision ?? user ?? session) === undefined) {
      throw fieldProblem('body', '/decision', 'is required unless user or session is sent');
    }
    const ref = await ask(decisions).noteErasure({
      by: asAdmin(call).by,
      decision: decision ?? null,
      user: user ?? null,
      session: session ?? null,
      reason,
    });
    // A trial's latest examples must be stored before they can be erased.
    await ask(decisions).trial({ flush: true });
    let erased = 0;
    for (;;) {
      const count = await ask(calls).eraseCommands({ requestId: decision, user, session });
      if (count === 0) break;
      erased += count;
    }
    const { damagedFiles } = await ask(calls).reach();
    return { status: 200, body: { erased, ref, damagedFiles }, ref };
  },
});

export const commandRoutes = [verifyCommand, eraseCommands];
