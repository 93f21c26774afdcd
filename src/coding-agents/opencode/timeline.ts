/**
 * Finds the ends of OpenCode's tool calls, with which the hook tells a session's files from those
 * of others. OpenCode keeps its sessions in a database, so the plugin logs the ends itself
 * (`plugin/call-log.ts`).
 */
import { isRecord } from '#runtime/json.js';
import type { Timeline } from '../parts/hook.js';

export const timeline: Timeline = {
  sessionOf({ root, session_id, sessionID = session_id, tool_use_id }) {
    const { id = sessionID, startMs, log } = isRecord(root) ? root : {};
    return { id, start: startMs, log, call: `${sessionID} ${tool_use_id}` };
  },
  marks: /"session"/,
  advance({ id, tasks }, { session, call, task }) {
    if (id === `${session} ${call}`) return typeof task === 'string' ? [task] : 'ended';
    const isIdle = call === undefined && id.startsWith(`${session} `);
    return isIdle && tasks.length === 0 ? 'ended' : tasks;
  },
};
