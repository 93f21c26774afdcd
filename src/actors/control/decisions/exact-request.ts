/**
 * Selects the parts of a request that go into the audit log. Masking can hide a command inside a
 * value that looks like a secret, so the exact request is kept encrypted while its approval lasts.
 */
import { canonicalJson, type JsonObject } from '../../../audit-format/canonical-json.js';
import { EVENT_BYTES_MAX } from '../../../audit-format/format.js';
import type { DocumentKey } from '../../../storage/store.js';
import type { EvidenceRecorder } from '../../../writes/audit-recorder.js';
import type { ExactRequest, NormalizedDecide } from './contract.js';

const EXACT_KIND = 'exact-request';
/**
 * The most argument bytes to record, as canonical JSON. Half of an audit event, which leaves room
 * for the rest of the request.
 */
const RECORDED_BYTES_MAX = EVENT_BYTES_MAX / 2;
/** Above this, the arguments are not recorded a second time in the context. */
const REPEATED_BYTES_MAX = 16 * 1024;

/** For the caller, the reasons and the locations of the masks. */
const OTHER_BYTES_MAX = 32 * 1024;

export interface RecordedData {
  readonly context: JsonObject;
  readonly arguments: JsonObject | null;
}

export function exactKey(ref: string): DocumentKey {
  return { kind: EXACT_KIND, id: ref };
}

function exactRequestOf({ request, arguments: all }: NormalizedDecide): ExactRequest {
  const resourceAttributes = request.resource.attrs ?? {};
  const { context = {} } = request;
  if (all === undefined) return { context, resourceAttributes };
  const { arguments: _declared, ...others } = context;
  return { arguments: all, context: others, resourceAttributes };
}

/** Arguments that are too large to record are replaced by their size and HMAC. */
export function recordedData(
  input: NormalizedDecide,
  recordsArguments: boolean,
  recorder: EvidenceRecorder,
): RecordedData {
  const { arguments: all, argumentsText: text = '' } = input;
  const { context = {} } = input.request;
  const bytes = Buffer.byteLength(text);
  const whole = { context, arguments: recordsArguments ? (all ?? null) : null };
  if (bytes <= REPEATED_BYTES_MAX && !recordsArguments) return whole;
  const others = exactRequestOf(input).context;
  // Masking can enlarge the arguments, because a mask is longer than most secrets.
  const isTooLarge = (): boolean => {
    const masked = canonicalJson(recorder.maskData({ arguments: all ?? null }));
    return Buffer.byteLength(masked) > RECORDED_BYTES_MAX * 1.5;
  };
  if (bytes > RECORDED_BYTES_MAX || isTooLarge()) {
    return { context: others, arguments: omittedArguments(input, recorder) };
  }
  return recordsArguments && bytes > REPEATED_BYTES_MAX ? { ...whole, context: others } : whole;
}

export function omittedArguments(
  { argumentsText: text = '' }: NormalizedDecide,
  recorder: EvidenceRecorder,
): JsonObject {
  const hmac = recorder.hmac('call-arguments', text);
  return { omitted: true, bytes: Buffer.byteLength(text), hmac };
}

/** Whether the masked data leaves capacity for the rest of an audit event. */
export function fitsRecord(data: RecordedData, recorder: EvidenceRecorder): boolean {
  const masked = canonicalJson(recorder.maskData({ ...data }));
  return Buffer.byteLength(masked) <= EVENT_BYTES_MAX - OTHER_BYTES_MAX;
}

/** Whether the audit record masks or omits part of the request. */
export function isMasked(
  input: NormalizedDecide,
  recorded: RecordedData,
  recorder: EvidenceRecorder,
): boolean {
  if (recorded.arguments !== (input.arguments ?? null)) return true;
  const data = { ...recorded, resource: { attrs: input.request.resource.attrs ?? {} } };
  return canonicalJson(recorder.maskData(data)) !== canonicalJson(data);
}

/** The label includes the ref, so that one approval's document cannot pass for another's. */
export function encryptRequest(
  ref: string,
  input: NormalizedDecide,
  recorder: EvidenceRecorder,
): string {
  return recorder.encrypt(`${EXACT_KIND} ${ref}`, JSON.stringify(exactRequestOf(input)));
}

export function decryptRequest(
  ref: string,
  body: string,
  recorder: EvidenceRecorder,
): ExactRequest | undefined {
  const text = recorder.decrypt(`${EXACT_KIND} ${ref}`, body);
  return text === undefined ? undefined : (JSON.parse(text) as ExactRequest);
}
