/**
 * Decides a tool call once, although a client runs every hook whose command differs, such as a
 * managed and a personal one.
 *
 * Each hook appends a line to the call's file. The first live process decides and appends its
 * result, which the others repeat. A command that appears a second time starts a new round, so a
 * hook never reuses its own result. Whenever sharing fails, the hook decides, which is always safe.
 */
import { appendFileSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseObject } from '#runtime/json.js';
import { delay } from '#runtime/time/clock.js';
import { isAlive } from './caller.js';
import { checksum } from './file-names.js';
import type { Host } from './host.js';
import type { StateDirectory } from './state.js';

const POLL_MS = 20;
/**
 * How long a result is shared. Hooks of one call start together, so an older one is another call's.
 */
const RESULT_MS_MAX = 60_000;
/**
 * The longest wait for another hook, in case its process ID was reused. It is just under the
 * clients' hook timeout.
 */
const WAIT_MS_MAX = 540_000;
/** The form of the clients' call IDs. Any other ID is not used in a file name. */
const CALL_ID = /^[\w-]{1,128}$/;

export interface SharedCall {
  /** The client's event, as text. */
  readonly event: string;
  /** Identifies the call, if the event has no `tool_use_id`. */
  readonly id?: string | undefined;
  /** What this hook would send. Hooks share a result only if it is identical. */
  readonly body: object;
  /** Distinguishes this hook's command from the others. */
  readonly command: readonly string[];
}

/** A hook's arrival, which has `command`, or its end, which has `endedAtMs`. */
interface Entry<Result> {
  readonly pid: number;
  readonly command?: string;
  readonly endedAtMs?: number;
  /** Absent if the hook failed. */
  readonly result?: Result;
}

/** Returns the result of an earlier hook for the same call, or else that of `decide`. */
export async function decideOnce<Result>(
  call: SharedCall,
  state: StateDirectory,
  { clock }: Pick<Host, 'clock'>,
  decide: () => Promise<Result>,
): Promise<Result> {
  const id = call.id ?? parseObject(call.event.trim())?.['tool_use_id'];
  if (typeof id !== 'string' || !CALL_ID.test(id)) return decide();
  const file = join(state.scratchPath, `call-${id}-${checksum(JSON.stringify(call.body))}`);
  const append = (entry: Omit<Entry<Result>, 'pid'>): boolean => {
    try {
      mkdirSync(state.scratchPath, { recursive: true, mode: 0o700 });
      appendFileSync(file, `${JSON.stringify({ pid: process.pid, ...entry })}\n`, { mode: 0o600 });
      return true;
    } catch {
      return false;
    }
  };
  const command = call.command.join(' ');
  if (!append({ command })) return decide();
  const deadlineMs = clock.monotonicMs() + WAIT_MS_MAX;
  let earlier = earlierHooks<Result>(file, command);
  while (earlier.length > 0 && clock.monotonicMs() < deadlineMs) {
    // Checked before the file is read again, because a hook exits right after it writes its result.
    const isPending = earlier.some((one) => one.endedAtMs === undefined && isAlive(one.pid));
    earlier = earlierHooks<Result>(file, command);
    const shared = earlier.find(({ result, endedAtMs = 0 }) => {
      return result !== undefined && Math.abs(clock.wallMs() - endedAtMs) < RESULT_MS_MAX;
    });
    if (shared?.result !== undefined) return shared.result;
    if (!isPending) break;
    await delay(clock, POLL_MS);
  }
  let result: Result | undefined;
  try {
    result = await decide();
    return result;
  } finally {
    append({ endedAtMs: clock.wallMs(), ...(result !== undefined && { result }) });
  }
}

/**
 * Returns the last entry of each hook that arrived before this one in its round. For example,
 * arrivals with the commands A, B, A are two rounds, so the second A waits for no one.
 */
function earlierHooks<Result>(file: string, command: string): Entry<Result>[] {
  const entries = readEntries<Result>(file);
  const ownIndex = entries.findLastIndex(
    (one) => one.pid === process.pid && one.command === command,
  );
  let round: Entry<Result>[] = [];
  for (const entry of entries.slice(0, ownIndex + 1).filter((one) => one.command !== undefined)) {
    round = round.some((one) => one.command === entry.command) ? [entry] : [...round, entry];
  }
  return round.slice(0, -1).map((arrival) => {
    const later = entries.slice(entries.indexOf(arrival));
    return later.find((one) => one.pid === arrival.pid && one.command === undefined) ?? arrival;
  });
}

function readEntries<Result>(file: string): Entry<Result>[] {
  try {
    const lines = readFileSync(file, 'utf8').split('\n');
    return lines.flatMap((line) => (parseObject(line) as Entry<Result> | undefined) ?? []);
  } catch {
    return [];
  }
}
