/** Validates a gateway's call records one by one, so that an invalid one costs only itself. */
import type { Infer, Struct } from 'superstruct';
import { quickCheck } from '#http/schema/quick-check.js';
import { firstFault } from '#http/schema/validation.js';
import type { RecordedCall } from '../contract.js';
import { sentCall } from '../schemas.js';

type SentCall = Infer<typeof sentCall>;

/** A reason may have no control characters: it is one line, and PostgreSQL cannot store U+0000. */
const CONTROL = /\p{Cc}/u;
/** A valid client name. Its length leaves room for the suffix of a resumed session. */
const CLIENT = /^[!-~]{1,64}$/;

/** PostgreSQL fails the whole batch if an index entry exceeds 2,704 bytes. */
const INDEXED_BYTES_MAX = 2_400;

const SENT_CALL = sentCall as unknown as Struct<unknown, unknown>;
const isSentCall = quickCheck(SENT_CALL);

export function parseCall(sent: unknown, gateway: string | undefined): RecordedCall | undefined {
  if (!isSentCall(sent) || storageFault(sent as SentCall) !== undefined) return undefined;
  const { at, ...fields } = sent as SentCall;
  return Object.assign(fields, { atMs: Date.parse(at), gateway }) as RecordedCall;
}

/** Why `parseCall` rejected the record. Much slower than the check itself. */
export function callFault(sent: unknown): string {
  const fault = isSentCall(sent) ? storageFault(sent as SentCall) : firstFault(sent, SENT_CALL);
  return fault ?? 'A value is not in its canonical form, such as a user name in lowercase.';
}

function storageFault(call: SentCall): string | undefined {
  const { at, reason = '', client, user = '', team = '', agent = '', model = '', outcome } = call;
  if (Date.parse(at) < 0) return '/at must not be before 1970.';
  if (CONTROL.test(reason)) return '/reason must have no control characters.';
  if (client !== undefined && !CLIENT.test(client)) {
    return '/client must be up to 64 visible ASCII characters.';
  }
  if (Buffer.byteLength(user + team + agent + model + outcome) > INDEXED_BYTES_MAX) {
    return `/user, /team, /agent, /model and /outcome must fit in ${INDEXED_BYTES_MAX} bytes.`;
  }
  return undefined;
}
