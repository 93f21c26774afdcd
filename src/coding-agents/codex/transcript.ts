/** Reads the facts about a Codex session that only its transcript has. */
import { closeSync, openSync, readSync, statSync } from 'node:fs';
import { isRecord, parseObject } from '#runtime/json.js';
import type { HookEvent, TurnState } from '../parts/hook.js';

/** How much of the start is read. The first record names its originator after a few paths. */
const HEAD_BYTES = 16 * 1024;
/** How much of the end is read, which is far more than Codex appends between two polls. */
const TAIL_BYTES = 1024 * 1024;

/** Whether `codex exec` began the session. */
export function isExecSession(path: string): boolean {
  return excerptOf(path, 'head', HEAD_BYTES).includes('"originator":"codex_exec"');
}

/**
 * Returns whether the event's turn is still running, which is assumed if the transcript cannot be
 * read. Codex stops waiting for a tool after about 30 seconds and lets the model end its turn, but
 * keeps the hook alive and runs the command whenever the hook allows it.
 */
export function turnStateOf({ turn_id: turn, transcript_path: path }: HookEvent): TurnState {
  if (typeof turn !== 'string' || typeof path !== 'string') return 'running';
  for (const line of excerptOf(path, 'tail', TAIL_BYTES).split('\n')) {
    if (!line.includes('"task_complete"') && !line.includes('"turn_aborted"')) continue;
    const payload = parseObject(line)?.['payload'];
    if (!isRecord(payload) || payload['turn_id'] !== turn) continue;
    if (payload['type'] === 'task_complete') return 'completed';
    if (payload['type'] === 'turn_aborted') return 'aborted';
  }
  return 'running';
}

/** The `sandbox_mode` of the latest turn, which reflects options and a project's settings too. */
export function sandboxModeOf(path: string): string | undefined {
  const lines = excerptOf(path, 'tail', TAIL_BYTES).split('\n');
  const context = lines.findLast((line) => line.includes('"type":"turn_context"'));
  const payload = parseObject(context ?? '')?.['payload'];
  const policy = isRecord(payload) ? payload['sandbox_policy'] : undefined;
  const mode = isRecord(policy) ? policy['type'] : undefined;
  return typeof mode === 'string' ? mode : undefined;
}

/** Returns the start or the end of a file, or an empty string if the file cannot be read. */
function excerptOf(path: string, end: 'head' | 'tail', bytesMax: number): string {
  try {
    const stats = statSync(path);
    // Opening a pipe could block the hook.
    if (!stats.isFile()) return '';
    const bytes = Buffer.alloc(Math.min(stats.size, bytesMax));
    const file = openSync(path, 'r');
    try {
      readSync(file, bytes, 0, bytes.length, end === 'head' ? 0 : stats.size - bytes.length);
    } finally {
      closeSync(file);
    }
    return bytes.toString();
  } catch {
    return '';
  }
}
