/** MCP reports a failed tool call with status 200: as a JSON-RPC error, or with `isError`. */
import { isRecord, parseJson } from '#runtime/json.js';
import { eventData } from '../http/event-data.js';

/** Spares most responses their parsing. */
const MARK = /"(?:isError"\s*:\s*true|error"\s*:\s*\{)/;

/** `text` is a whole body, or complete events. */
export function reportsFailure(text: string, isStream: boolean): boolean {
  if (!MARK.test(text)) return false;
  return (isStream ? eventData(text) : [parseJson(text)]).some(isFailure);
}

function isFailure(message: unknown): boolean {
  if (!isRecord(message)) return false;
  const { error, result } = message;
  return isRecord(error) || (isRecord(result) && result['isError'] === true);
}
