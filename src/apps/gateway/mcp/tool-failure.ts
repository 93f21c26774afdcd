/**
 * Detects a failed tool call in an MCP server's response, for the call's record. MCP reports one
 * with status 200: as a JSON-RPC error, or with `isError`.
 */
import { isRecord, parseJson } from '#runtime/json.js';
import { eventData } from '../http/event-data.js';

/** A quick test, so that most responses need not be parsed. */
const MARK = /"(?:isError"\s*:\s*true|error"\s*:\s*\{)/;

/** Returns whether `text`, which is a whole body or complete events, reports a failure. */
export function reportsFailure(text: string, isStream: boolean): boolean {
  if (!MARK.test(text)) return false;
  return (isStream ? eventData(text) : [parseJson(text)]).some(isFailure);
}

function isFailure(message: unknown): boolean {
  if (!isRecord(message)) return false;
  const { error, result } = message;
  return isRecord(error) || (isRecord(result) && result['isError'] === true);
}
