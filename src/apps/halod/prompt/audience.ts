/** `claude -p` and `codex exec` run the prompt hook, but do not show its message. */
import { closeSync, openSync, readSync, statSync } from 'node:fs';
import { isPrintMode } from '#coding-agents/claude-code/asking.js';

/** The first record of a Codex transcript names its originator after a few paths. */
const HEAD_BYTES = 16 * 1024;

export function showsNotices(
  client: string,
  transcript: unknown,
  environment: NodeJS.ProcessEnv,
): boolean {
  if (client !== 'codex') return !isPrintMode(environment);
  return (
    typeof transcript !== 'string' || !headOf(transcript).includes('"originator":"codex_exec"')
  );
}

function headOf(path: string): string {
  try {
    // Opening a pipe could block the hook.
    if (!statSync(path).isFile()) return '';
    const head = Buffer.alloc(HEAD_BYTES);
    const file = openSync(path, 'r');
    try {
      return head.toString('utf8', 0, readSync(file, head));
    } finally {
      closeSync(file);
    }
  } catch {
    return '';
  }
}
