/**
 * The fields of a call record that release 1.0.0 lacks. Its servers skip a record that has them, so
 * they are removed for such a server, and spooled on lines that its gateways ignore.
 */
import { parseObject } from '../../runtime/json.js';

export interface CallOrigin {
  /** Such as `github.com/acme/shop`. */
  readonly repository?: string | undefined;
  /** The coding agent and its version, such as `codex/0.177.3`. */
  readonly client?: string | undefined;
  /** The client's own ID for the user's message that caused the call. */
  readonly promptId?: string | undefined;
}

/** Inside a JSON string the quotes are escaped, so only the fields themselves match. */
const ORIGIN_FIELD = /"(?:repository|client|promptId)":/;
/** Makes the line invalid JSON. */
const LINE_START = '+';

/** Records are serialized as JSON, here and below. */
export function hasOrigin(record: string): boolean {
  return ORIGIN_FIELD.test(record);
}

/** The records without their origins, and a line for each origin. */
export function splitOrigins(records: readonly string[]): { plain: string[]; origins: string[] } {
  const origins: string[] = [];
  const plain = records.map((record) => {
    if (!hasOrigin(record)) return record;
    const { repository, client, promptId, ...others } = parseObject(record) ?? {};
    const origin = { requestId: others['requestId'], repository, client, promptId };
    origins.push(LINE_START + JSON.stringify(origin));
    return JSON.stringify(others);
  });
  return { plain, origins };
}

/** Reverses `splitOrigins`, with the origins that are among these lines of a file. */
export function joinOrigins(plain: readonly string[], lines: readonly string[]): string[] {
  const origins = new Map<unknown, object>();
  for (const line of lines) {
    const origin = line.startsWith(LINE_START) && parseObject(line.slice(LINE_START.length));
    if (origin) origins.set(origin['requestId'], origin);
  }
  return plain.map((record) => {
    const call = origins.size > 0 && parseObject(record);
    const origin = call && origins.get(call['requestId']);
    return origin ? JSON.stringify({ ...call, ...origin }) : record;
  });
}
