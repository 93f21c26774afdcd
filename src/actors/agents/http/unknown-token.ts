/** Notices a mistyped token ID. Tokens are not stored, so the audit log is their only list. */
import { uuidV7TimeMs } from '#runtime/random.js';
import { type LogContext, tailWithArchives } from '../../audit-chain/reading/whole-log.js';

/** The record of a younger token may still wait to be chained. */
const CHAINED_WITHIN_MS = 10_000;
/** A token's ID and its record have the time of the same write. */
const TOLERANCE_MS = 1_000;

/** Whether the whole log was searched at the time that the ID contains, and lacks the token. */
export async function isUnknownToken(context: LogContext, jti: string): Promise<boolean> {
  const issuedAtMs = uuidV7TimeMs(jti.slice('agt_'.length));
  const ageMs = context.clock.wallMs() - issuedAtMs;
  if (Math.abs(ageMs) < CHAINED_WITHIN_MS) return false;
  if (ageMs < 0) return true;
  const {
    records,
    omitted = [],
    nextBeforeSeq,
  } = await tailWithArchives(context, {
    kind: 'agent-token.issued',
    target: jti,
    fromMs: issuedAtMs - TOLERANCE_MS,
    untilMs: issuedAtMs + TOLERANCE_MS,
    limit: 1,
  });
  return records.length === 0 && omitted.length === 0 && nextBeforeSeq === undefined;
}
