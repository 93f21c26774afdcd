/**
 * Selects the parts of a request that go into the audit log. Masking can hide a command inside a
 * value that looks like a secret, so the exact request is kept encrypted while its approval lasts.
 *
 * A tool call’s arguments can appear twice in a request: in full as `arguments`, and in
 * `context.arguments` as far as the policy’s schema declares them. The functions here keep both
 * within the size limit of an audit event.
 */
import { canonicalJson, type JsonObject } from '#audit/format/canonical-json.js';
import { EVENT_BYTES_MAX } from '#audit/format/format.js';
import { fromJson } from '#runtime/json.js';
import type { DocumentKey } from '#storage/store.js';
import type { EvidenceRecorder } from '#storage/writes/audit-recorder.js';
import type { ExactRequest, NormalizedDecide } from './contract.js';
import { ArgumentMasking } from './masked-arguments.js';

const EXACT_KIND = 'exact-request';
/**
 * The most argument bytes to record, as canonical JSON. Half of an audit event, which leaves room
 * for the rest of the request.
 */
const RECORDED_BYTES_MAX = EVENT_BYTES_MAX / 2;
/** Above this size, the arguments are not recorded a second time in the context. */
const REPEATED_BYTES_MAX = 16 * 1024;

/**
 * The bytes of an event that are left for the caller, the reasons and the locations of the masks.
 */
const OTHER_BYTES_MAX = 32 * 1024;

export interface RecordedData {
  readonly context: JsonObject;
  readonly arguments: JsonObject | null;
}

export function exactKey(ref: string): DocumentKey {
  return { kind: EXACT_KIND, id: ref };
}

function exactRequestOf({ request, arguments: toolArguments }: NormalizedDecide): ExactRequest {
  const resourceAttributes = request.resource.attrs ?? {};
  const { context = {} } = request;
  if (toolArguments === undefined) return { context, resourceAttributes };
  const { arguments: _declared, ...otherContext } = context;
  return { arguments: toolArguments, context: otherContext, resourceAttributes };
}

/** Selects the context and arguments to record. Oversized arguments become their size and HMAC. */
export function recordedData(
  input: NormalizedDecide,
  recordsArguments: boolean,
  recorder: EvidenceRecorder,
): RecordedData {
  const { arguments: toolArguments, argumentsText: text = '' } = input;
  const { context = {} } = input.request;
  const bytes = Buffer.byteLength(text);
  const unabridged = { context, arguments: recordsArguments ? (toolArguments ?? null) : null };
  if (bytes <= REPEATED_BYTES_MAX && !recordsArguments) return unabridged;
  const otherContext = exactRequestOf(input).context;
  // Masking can enlarge the arguments, because a mask is longer than most secrets.
  const isTooLarge = (): boolean => {
    const masked = canonicalJson(recorder.maskData({ arguments: toolArguments ?? null }));
    return Buffer.byteLength(masked) > RECORDED_BYTES_MAX * 1.5;
  };
  if (bytes > RECORDED_BYTES_MAX || isTooLarge()) {
    return { context: otherContext, arguments: omittedArguments(input, recorder) };
  }
  return recordsArguments && bytes > REPEATED_BYTES_MAX
    ? { ...unabridged, context: otherContext }
    : unabridged;
}

function omittedArguments(
  { argumentsText: text = '' }: NormalizedDecide,
  recorder: EvidenceRecorder,
): JsonObject {
  const hmac = recorder.hmac('call-arguments', text);
  return { omitted: true, bytes: Buffer.byteLength(text), hmac };
}

/** Omits the arguments if their masks leave no capacity for the rest of an audit event. */
export function fittingRecord(
  input: NormalizedDecide,
  data: RecordedData,
  recorder: EvidenceRecorder,
): RecordedData {
  const masked = canonicalJson(recorder.maskData({ ...data }));
  if (Buffer.byteLength(masked) <= EVENT_BYTES_MAX - OTHER_BYTES_MAX) return data;
  const { arguments: _declared, args: _args, ...otherContext } = data.context;
  return { context: otherContext, arguments: omittedArguments(input, recorder) };
}

/** What `recordedData` selected, with the commands in a tool's arguments masked. */
export function maskedRecord(
  input: NormalizedDecide,
  data: RecordedData,
  recorder: EvidenceRecorder,
): RecordedData {
  const declared = data.context['arguments'];
  if (declared === undefined && data.arguments === null) return data;
  const values = new ArgumentMasking(recorder);
  const context = {
    ...data.context,
    ...(declared !== undefined && { arguments: values.value(declared) }),
  };
  const toolArguments = values.value(data.arguments) as JsonObject | null;
  return fittingRecord(input, { context, arguments: toolArguments }, recorder);
}

/** Whether the audit record, which has `shown`, masks or omits part of the request. */
export function isMasked(
  input: NormalizedDecide,
  recorded: RecordedData,
  shown: RecordedData,
  recorder: EvidenceRecorder,
): boolean {
  if (recorded.arguments !== (input.arguments ?? null)) return true;
  const resource = { attrs: input.request.resource.attrs ?? {} };
  const masked = recorder.maskData({ ...shown, resource });
  return canonicalJson(masked) !== canonicalJson({ ...recorded, resource });
}

/**
 * Encrypts the request. The label has the ref, so one approval's document cannot pass for
 * another's.
 */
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
  return text === undefined ? undefined : (fromJson(text) as ExactRequest);
}
