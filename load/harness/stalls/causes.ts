/**
 * Explains each stall of a measurement from its recording. A stall's *pause* is how much longer its
 * slowest request took than the median. A cause is named if it accounts for half of that pause. The
 * causes are tried from the outside in, because a host that pauses also stops everything on it.
 */
import type { Stall } from '../../generators/stalls.js';
import type { ThreadTimes } from '../proc-readings.js';
import type { Recording, Sample } from './recording.js';

/** `WALWrite` is the queue behind the backend that flushes the log. */
const DISK_WAIT = /^(IO:|LWLock:WALWrite)/;
/** A report lists the longest pauses. An overloaded server has hundreds. */
const LISTED_MAX = 3;

export interface Cause {
  /** True also if the cause is unknown, so that only evidence clears Halos. */
  readonly isOurs: boolean;
  readonly text: string;
}

export interface Pause extends Cause {
  readonly ms: number;
}

type Explanation = (stall: Stall, recording: Recording, neededMs: number) => Cause | undefined;

const EXPLANATIONS: readonly Explanation[] = [host, generator, database, busyThread, busyCores];
const UNKNOWN: Cause = { isOurs: true, text: 'the samples show no cause' };

/** Returns the pauses, longest first. */
export function explainStalls(
  stalls: readonly Stall[],
  medianMs: number,
  recording: Recording,
): Pause[] {
  const pauses = stalls.map((stall) => {
    const ms = stall.slowestMs - medianMs;
    const causes = EXPLANATIONS.flatMap((explain) => explain(stall, recording, ms / 2) ?? []);
    return { ms, ...(causes[0] ?? UNKNOWN) };
  });
  return pauses.sort((one, other) => other.ms - one.ms);
}

/** One sentence for the report about each of the longest pauses above `limitMs`. */
export function describePauses(pauses: readonly Pause[], limitMs: number): string[] {
  const long = pauses.filter(({ ms }) => ms > limitMs);
  if (long.length === 0) return [`No request at the steady rate met a pause above ${limitMs} ms.`];
  const unlisted = long.length - LISTED_MAX;
  return [
    ...long.slice(0, LISTED_MAX).map(({ ms, text }) => `A pause of ${whole(ms)}: ${text}.`),
    ...(unlisted > 0 ? [`Further pauses above ${limitMs} ms: ${unlisted}.`] : []),
  ];
}

function host(stall: Stall, { idlePauses }: Recording, neededMs: number): Cause | undefined {
  const overlapMs = ({ fromMs, untilMs }: Pick<Stall, 'fromMs' | 'untilMs'>): number =>
    Math.max(0, Math.min(untilMs, stall.untilMs) - Math.max(fromMs, stall.fromMs));
  const ms = Math.max(0, ...idlePauses.flat().map(overlapMs));
  if (ms < neededMs) return undefined;
  return { isOurs: false, text: `the host stopped an idle process too, for ${whole(ms)}` };
}

function generator({ sentLateMs }: Stall, _: Recording, neededMs: number): Cause | undefined {
  if (sentLateMs < neededMs) return undefined;
  return { isOurs: false, text: `the load generator sent a request ${whole(sentLateMs)} late` };
}

function database(stall: Stall, { samples }: Recording, neededMs: number): Cause | undefined {
  const slow = samples
    .filter(({ atMs }) => atMs >= stall.fromMs && atMs <= stall.untilMs)
    .flatMap(({ statements }) => statements.filter(({ ageMs }) => ageMs >= neededMs));
  if (slow.length === 0) return undefined;
  const events = [...new Set(slow.map(({ event }) => event))];
  // A slow statement of ours also reads a page now and then, so one such sample is not enough.
  const isDisk = 2 * slow.filter(({ event }) => DISK_WAIT.test(event)).length > slow.length;
  const longest = whole(Math.max(...slow.map(({ ageMs }) => ageMs)));
  const what = isDisk ? `PostgreSQL waited ${longest} for the disk` : `a statement ran ${longest}`;
  return { isOurs: !isDisk, text: `${what} (${events.join(', ')})` };
}

function busyThread(stall: Stall, { samples }: Recording, neededMs: number): Cause | undefined {
  const { name, ms } = largestGrowth(stall, samples, ({ ranMs }) => ranMs);
  return ms < neededMs ? undefined : { isOurs: true, text: `${name} ran for ${whole(ms)}` };
}

function busyCores(stall: Stall, { samples }: Recording, neededMs: number): Cause | undefined {
  const { name, ms } = largestGrowth(stall, samples, ({ waitedForCoreMs }) => waitedForCoreMs);
  if (ms < neededMs) return undefined;
  return { isOurs: true, text: `the cores were busy, and ${name} waited ${whole(ms)} for one` };
}

/** Finds the thread whose total grew most between the samples before and after a stall. */
function largestGrowth(
  { fromMs, untilMs }: Stall,
  samples: readonly Sample[],
  totalOf: (thread: ThreadTimes) => number,
): { readonly name: string; readonly ms: number } {
  const before = samples.findLast(({ atMs }) => atMs <= fromMs) ?? samples[0];
  const after = samples.find(({ atMs }) => atMs >= untilMs) ?? samples.at(-1);
  const earlier = new Map(before?.threads.map((thread) => [thread.name, totalOf(thread)]));
  let largest = { name: '', ms: 0 };
  for (const thread of after?.threads ?? []) {
    const ms = totalOf(thread) - (earlier.get(thread.name) ?? 0);
    if (ms > largest.ms) largest = { name: thread.name, ms };
  }
  return largest;
}

function whole(ms: number): string {
  return `${Math.round(ms)} ms`;
}
