/**
 * What the hook did with each tool call of a job, for `halod finish`. The job keeps this itself,
 * because the server never sees a call that was blocked during an outage or after a kill. An entry
 * has no command, since the summary goes to the job's log.
 */
import { appendFileSync, createReadStream, existsSync } from 'node:fs';
import { createInterface } from 'node:readline';
import type { HookResult, Reason } from '#actors/decisions/hooks/responses.js';
import { isRecord, parseObject } from '#runtime/json.js';
import { attempt } from '../attempt.js';
import { checksum } from '../file-names.js';
import type { JobFolder } from './folder.js';

export interface JournalEntry {
  /** The client's ID of the tool call. */
  readonly call: string | undefined;
  readonly atMs: number;
  /** A checksum of the call's input, which is equal for a repeated command. */
  readonly input: number;
  /**
   * How the call ended. `unchecked`: `hooks.onOutage` allowed it. `observed`: only observe mode
   * did.
   */
  readonly outcome: 'allowed' | 'approved' | 'observed' | 'unchecked' | 'waiting' | 'blocked';
  readonly approval?: string | undefined;
  readonly text?: string;
}

type Result = Omit<JournalEntry, 'call' | 'atMs' | 'input'>;

/**
 * Appends a call's outcome to the journal. `event` is the client's event, as text. Never throws.
 */
export function noteCall(
  folder: JobFolder,
  event: string,
  result: HookResult | Reason,
  atMs: number,
): void {
  const { tool_use_id: id, tool_input, toolArgs } = parseObject(event.trim()) ?? {};
  const given = tool_input ?? toolArgs ?? '';
  const entry: JournalEntry = {
    call: typeof id === 'string' ? id : undefined,
    atMs,
    // Only the command counts, because a model can repeat it with another description.
    input: checksum(JSON.stringify((isRecord(given) && given['command']) || given)),
    ...('forUser' in result ? { outcome: 'blocked', text: result.forUser } : outcomeOf(result)),
  };
  attempt(() => {
    folder.create();
    appendFileSync(folder.journalPath, `${JSON.stringify(entry)}\n`, { mode: 0o600 });
  });
}

function outcomeOf(result: HookResult): Result {
  const {
    decision,
    reasons = [],
    observed = 'allow',
    approval,
    mandate,
    action,
    resource,
  } = result;
  if (result.isUnchecked) return { outcome: 'unchecked' };
  const isPlain = decision === 'allow' && observed === 'allow' && !approval && !mandate;
  if (isPlain) return { outcome: 'allowed' };
  const what = resource ? `${action} on ${resource.id}` : 'A call';
  const details = [reasons.join(', '), result.ref && `decision ${result.ref}`].filter(Boolean);
  const text = [`${what} (${details.join('; ')}).`, result.message].filter(Boolean).join(' ');
  if (decision === 'needs_approval') return { outcome: 'waiting', approval, text };
  // An agent cancels a call only while that waits for an approver.
  if (reasons[0] === 'call_canceled') return { outcome: 'waiting' };
  if (decision !== 'allow') return { outcome: 'blocked', text };
  return { outcome: observed === 'allow' ? 'approved' : 'observed', text };
}

/** Yields the JSON objects among a file's lines. A missing file has none. */
export async function* recordsIn(path: string): AsyncGenerator<Readonly<Record<string, unknown>>> {
  if (!existsSync(path)) return;
  const lines = createInterface({ input: createReadStream(path), crlfDelay: Infinity });
  for await (const line of lines) {
    const record = parseObject(line);
    if (record !== undefined) yield record;
  }
}

export interface Journal {
  /** The IDs of all calls that the hook saw. */
  readonly calls: ReadonlySet<string>;
  /** When the hook saw each call. */
  readonly timesMs: readonly number[];
  /** Oldest first. A wait for an approver is left only if no later call has ended it. */
  readonly entries: readonly JournalEntry[];
}

export async function readJournal(folder: JobFolder): Promise<Journal> {
  const calls = new Set<string>();
  const timesMs: number[] = [];
  const entries: JournalEntry[] = [];
  const waiting = new Map<number, JournalEntry>();
  for await (const record of recordsIn(folder.journalPath)) {
    const entry = record as unknown as JournalEntry;
    if (entry.call !== undefined) calls.add(entry.call);
    timesMs.push(entry.atMs);
    if (entry.outcome === 'waiting') {
      waiting.set(entry.input, { ...waiting.get(entry.input), ...entry });
    } else {
      waiting.delete(entry.input);
      entries.push(entry);
    }
  }
  return { calls, timesMs, entries: [...entries, ...waiting.values()] };
}
