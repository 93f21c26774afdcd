/**
 * Codex stops waiting for a tool after about 30 seconds and lets the model end its turn, but keeps
 * the hook alive and runs the command whenever the hook allows it. Only its transcript shows that
 * the turn is over.
 */
import { closeSync, openSync, readSync, statSync } from 'node:fs';
import { isRecord, parseObject } from '#runtime/json.js';

/** Far more than Codex appends between two polls. */
const TAIL_BYTES = 1024 * 1024;

export type TurnState = 'running' | 'completed' | 'aborted';

/** `running` for other clients, and whenever the transcript cannot be read. */
export function turnState(eventText: string): () => TurnState {
  const { turn_id: turn, transcript_path: path } = parseObject(eventText.trim()) ?? {};
  if (typeof turn !== 'string' || typeof path !== 'string') return () => 'running';
  return () => {
    for (const line of tailOf(path).split('\n')) {
      if (!line.includes('"task_complete"') && !line.includes('"turn_aborted"')) continue;
      const payload = parseObject(line)?.['payload'];
      if (!isRecord(payload) || payload['turn_id'] !== turn) continue;
      if (payload['type'] === 'task_complete') return 'completed';
      if (payload['type'] === 'turn_aborted') return 'aborted';
    }
    return 'running';
  };
}

function tailOf(path: string): string {
  try {
    const stats = statSync(path);
    // Opening a pipe could block the hook.
    if (!stats.isFile()) return '';
    const tail = Buffer.alloc(Math.min(stats.size, TAIL_BYTES));
    const file = openSync(path, 'r');
    try {
      readSync(file, tail, 0, tail.length, stats.size - tail.length);
    } finally {
      closeSync(file);
    }
    return tail.toString();
  } catch {
    return '';
  }
}
