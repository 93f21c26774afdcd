/**
 * Finds the tools that a transcript of Claude Code shows to have run. Each of them should also have
 * run the hook.
 */
import { isRecord } from '#runtime/json.js';
import type { Transcripts } from '../parts/setup.js';
import { valueAt } from '../settings/table.js';

export const HOOKED_TOOLS = /^(?:Bash|Read|Write|Edit|Glob|Grep)$/;
/** Matches the result of a command that has run and failed. */
const EXITED = /^Exit code \d/;

export const transcripts: Transcripts = {
  folder: 'projects',
  read(line) {
    const blocks = [valueAt(line, ['message', 'content'])].flat().filter(isRecord);
    const { cwd } = line;
    return {
      directory: typeof cwd === 'string' ? cwd : undefined,
      calls: blocks
        .filter(({ type, name }) => type === 'tool_use' && HOOKED_TOOLS.test(String(name)))
        .map(({ id }) => ({ id: String(id) })),
      ran: blocks
        .filter(({ type }) => type === 'tool_result')
        .filter(({ is_error, content }) => is_error !== true || EXITED.test(String(content)))
        .map(({ tool_use_id }) => String(tool_use_id)),
    };
  },
};
