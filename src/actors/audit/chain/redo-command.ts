/** `halo audit redo`: reapplies changes lost in a restore, from an export taken before it. */

import { type Api, ApiError, textOf } from '../../../command-line/api.js';
import type { CommandOutput, CommandSpec, Output } from '../../../command-line/command.js';
import { printable } from '../../../command-line/console.js';
import { parsePath } from '../../../command-line/option-values.js';
import { textLines } from '../../../command-line/text-lines.js';
import { systemClock } from '../../../runtime/time/clock.js';
import type { AuditEventTable } from '../../../writes/audit-event-kinds.js';
import type { Redo, RedoCall } from '../../../writes/redo.js';
import { latestRedos, redoOf } from './redo.js';
import { parseFields } from './source.js';

/** Loads the kinds of event of all modules, which only this command needs. */
export type LoadEventKinds = () => Promise<AuditEventTable>;

interface RedoableEvent {
  readonly ref: string;
  readonly redo: Redo;
}

export function redoCommand(loadKinds: LoadEventKinds): CommandSpec {
  return {
    usage: 'redo <FILE>',
    description:
      'After a restore, reapply the changes that an earlier export has and the audit log lacks',
    options: [{ name: 'dry-run', help: 'Show what would be done without doing it' }],
    prepare: ({ words: [path = ''], given }) => {
      const checked = parsePath('FILE', path);
      const isDry = given.on('dry-run');
      return async (api, output) => {
        const events = await readEvents(checked, await loadKinds());
        const lost = events.slice(await firstLost(api, events));
        return redoAll(api, latestRedos(lost.map(({ redo }) => redo)), isDry, output);
      };
    },
  };
}

async function readEvents(path: string, kinds: AuditEventTable): Promise<readonly RedoableEvent[]> {
  const events: RedoableEvent[] = [];
  const nowMs = systemClock.wallMs();
  let number = 0;
  for await (const line of textLines(path)) {
    number += 1;
    if (line.trim() === '') continue;
    const record = parseFields(line);
    const ref = textOf(record['ref']);
    if (ref === undefined) {
      throw new ApiError(
        `line ${number} of ${path} is not an audit record: is the file an audit log export?`,
      );
    }
    const redo = redoOf(record, kinds, nowMs);
    if (redo !== undefined) events.push({ ref, redo });
  }
  return events;
}

/** Binary search: the log has every event up to the restore point and none after it. */
async function firstLost(api: Api, events: readonly RedoableEvent[]): Promise<number> {
  let known = 0;
  let lost = events.length;
  while (known < lost) {
    const middle = Math.floor((known + lost) / 2);
    if (await isKnown(api, events[middle]?.ref ?? '')) known = middle + 1;
    else lost = middle;
  }
  return known;
}

async function isKnown(api: Api, ref: string): Promise<boolean> {
  try {
    await api.get(`/api/v1/evidence/by-ref/${encodeURIComponent(ref)}`);
    return true;
  } catch (error) {
    if (error instanceof ApiError && error.problem.status === 404) return false;
    if (error instanceof ApiError && error.problem.code === 'evidence_archived') return true;
    throw error;
  }
}

async function redoAll(
  api: Api,
  redos: readonly Redo[],
  isDry: boolean,
  output: Output,
): Promise<CommandOutput | undefined> {
  const done: RedoOutcome[] = [];
  for (const redo of redos) {
    const outcome = await redoOne(redo, isDry ? undefined : api);
    done.push(outcome);
    if (!output.isJson) await output.write(`${printable(redoLine(outcome))}\n`);
  }
  const text =
    redos.length === 0 ? 'The audit log already contains every change. Nothing to redo.\n' : '';
  return { value: done, text, hasFailed: done.some(hasFailed) };
}

export interface RedoOutcome {
  readonly what: string;
  readonly outcome: string;
}

/** Without `api`, it only reports what would be done. */
export async function redoOne({ what, call, advice = '' }: Redo, api?: Api): Promise<RedoOutcome> {
  if (call === undefined) return { what, outcome: advice };
  return { what, outcome: api === undefined ? 'would be done' : await perform(api, call) };
}

export function redoLine({ what, outcome }: RedoOutcome): string {
  return `${what}: ${outcome}`;
}

export function hasFailed({ outcome }: RedoOutcome): boolean {
  return outcome.startsWith('failed');
}

/** Returns an error response as the outcome, so that the remaining changes still run. */
async function perform(api: Api, { method, path, body }: RedoCall): Promise<string> {
  try {
    await (method === 'delete' ? api.delete(path) : api[method](path, body));
    return 'done';
  } catch (error) {
    if (!(error instanceof ApiError) || error.problem.status === undefined) throw error;
    const { status, code } = error.problem;
    // The target was created after the backup, so the restore removed it.
    if (status === 404 && code !== 'route_unknown') return 'is not there any more';
    if (code === 'already_decided') return 'has already ended';
    return `failed: ${error.message}`;
  }
}
