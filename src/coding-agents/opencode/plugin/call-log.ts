/**
 * Logs when each tool call ends, for the hook to read (`../timeline.ts`). Other agents' transcripts
 * show that, but OpenCode keeps its sessions in a database. The log has only IDs and times.
 */
import { mkdirSync, statSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { attempt } from './attempt.js';

export const CALL_LOG = join(homedir(), '.local', 'state', '.halod', 'opencode-calls.jsonl');
/** About 30,000 calls. A larger log starts again from empty. */
const LOG_BYTES_MAX = 4 * 1024 * 1024;

/**
 * Logs the end of a call, or of all the session's calls if `call` is undefined. With `task`, the
 * call continues as that background task. A failure to write is ignored.
 */
export function logEnd(session: string, call?: string, task?: string): void {
  attempt(() => {
    mkdirSync(dirname(CALL_LOG), { recursive: true, mode: 0o700 });
    const flag = (attempt(() => statSync(CALL_LOG).size) ?? 0) > LOG_BYTES_MAX ? 'w' : 'a';
    const record = { timestamp: new Date().toISOString(), session, call, task };
    writeFileSync(CALL_LOG, `${JSON.stringify(record)}\n`, { flag, mode: 0o600 });
  });
}
