/**
 * Finds the ends of tool calls in Codex's transcripts. The hook uses them to tell the files that a
 * session has written from those of others.
 */
import { isRecord } from '#runtime/json.js';
import type { Timeline } from '../parts/hook.js';
import { valueAt } from '../settings/table.js';

/** Matches the output of a command that outlasts its call. Its item is completed when it exits. */
const STILL_RUNNING = /session_id\\*":\s?\d|Process running with session ID|Script running/;

export const timeline: Timeline = {
  sessionOf: ({ session_id, transcript_path: path, tool_use_id }) => ({
    id: session_id,
    start: path,
    log: path,
    call: tool_use_id,
  }),
  marks: /"(?:item_completed|exec_command_end|task_complete|turn_aborted)"|_call_output"/,
  advance({ id, tasks }, { payload }) {
    if (!isRecord(payload)) return tasks;
    const { type, call_id: call, output = '' } = payload;
    if (type === 'item_completed') return valueAt(payload, ['item', 'id']) === id ? 'ended' : tasks;
    // A script's output does not name the calls that it made.
    if (STILL_RUNNING.test(JSON.stringify(output))) return [id];
    const endsTurn = type === 'task_complete' || type === 'turn_aborted';
    return call === id || (endsTurn && tasks.length === 0) ? 'ended' : tasks;
  },
};
