/** Parses `traceparent` (W3C Trace Context, level 1). An invalid header is ignored. */

const TRACEPARENT = /^([0-9a-f]{2})-([0-9a-f]{32})-([0-9a-f]{16})-[0-9a-f]{2}(-.*)?$/;
const NO_TRACE = '0'.repeat(32);
const NO_PARENT = '0'.repeat(16);

/**
 * Returns the trace ID, as 32 lowercase hex digits. By §3.2, version ff and all-zero IDs are
 * invalid, and only versions after 00 may have additional fields.
 */
export function traceIdOf(header: string): string | undefined {
  if (header === '') return undefined;
  const [, version, traceId, parentId, rest] = TRACEPARENT.exec(header) ?? [];
  if (version === 'ff' || (version === '00' && rest !== undefined)) return undefined;
  return traceId === NO_TRACE || parentId === NO_PARENT ? undefined : traceId;
}
