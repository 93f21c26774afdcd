/**
 * Finds the ends of tool calls and background tasks in Claude Code's transcripts. The hook uses
 * them to tell the files that a session has written from those of others.
 */
import { join } from 'node:path';
import { isRecord } from '#runtime/json.js';
import type { Timeline } from '../parts/hook.js';
import { valueAt } from '../settings/table.js';

export const timeline: Timeline = {
  sessionOf({ session_id, transcript_path: path, agent_id: agent, tool_use_id }) {
    const isSubAgent = typeof path === 'string' && typeof agent === 'string';
    const log = isSubAgent
      ? join(path.replace(/\.jsonl$/, ''), 'subagents', `agent-${agent}.jsonl`)
      : path;
    return { id: session_id, start: path, log, call: tool_use_id };
  },
  marks: /"tool_result"|<task-notification>/,
  advance({ id, tasks }, record) {
    const content =
      valueAt(record, ['message', 'content']) ??
      valueAt(record, ['attachment', 'prompt']) ??
      record['content'];
    if (typeof content === 'string') {
      const isOwn = tasks.some((task) => content.includes(`<task-id>${task}<`));
      return isOwn && content.includes('<status>') ? 'ended' : tasks;
    }
    // The result of the tool that stops a task.
    if (tasks.includes(String(valueAt(record, ['toolUseResult', 'task_id'])))) return 'ended';
    const result = [content].flat().find((one) => isRecord(one) && one['tool_use_id'] === id);
    if (!isRecord(result)) return tasks;
    // The user or a timeout can also move a command to the background. A sub-agent has only text.
    const task =
      valueAt(record, ['toolUseResult', 'backgroundTaskId']) ??
      /^(?:Command|Monitor) .{0,120}?(?:ID:|\(task) (\w+)/.exec(String(result['content']))?.[1];
    return typeof task === 'string' ? [task] : 'ended';
  },
};
