/** Notices a mistyped token ID. Tokens are not stored, so the audit log is their only list. */
import { marksOf } from '#audit/format/lookup.js';
import { uuidV7TimeMs } from '#runtime/random.js';
import { auditChainer } from '../../audit-chain/contract.js';
import { type LogContext, tailWithArchives } from '../../audit-chain/reading/whole-log.js';

/** Replicas' clocks differ, and their events are not chained exactly in the order of time. */
const DISORDER_MS = 10_000;
/** A token's ID and its record have the time of the same write. */
const TOLERANCE_MS = 1_000;

/** True only if the log is complete around the ID's timestamp, and has no record of the token. */
export async function isUnknownToken(context: LogContext, jti: string): Promise<boolean> {
  const issuedAtMs = uuidV7TimeMs(jti.slice('agt_'.length));
  const ageMs = context.clock.wallMs() - issuedAtMs;
  if (Math.abs(ageMs) < DISORDER_MS) return false;
  // No token has a timestamp in the future.
  if (ageMs < 0) return true;
  if (!(await isChainedUpTo(context, issuedAtMs))) return false;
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

/** With PostgreSQL, events wait to be chained, and a search does not find them meanwhile. */
async function isChainedUpTo({ ask }: LogContext, timeMs: number): Promise<boolean> {
  const [newest] = (await ask(auditChainer).tail({ limit: 1 })).records;
  return newest !== undefined && (marksOf(newest.text)?.atMs ?? 0) >= timeMs;
}
