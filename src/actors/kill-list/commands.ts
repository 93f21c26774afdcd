/**
 * `halo kill`, `halo kill list` and `halo lift`. With `--wait`, a kill also waits until the
 * gateways have acknowledged it.
 */

import type { Api } from '#command-line/api/api.js';
import { resolveDevice } from '#command-line/api/device-name.js';
import { type Received, readAs } from '#command-line/api/read-response.js';
import type { GivenOptions } from '#command-line/options/option-table.js';
import { parseDurationMs } from '#command-line/options/option-values.js';
import { reasonOf } from '#command-line/options/reason-option.js';
import type { CommandOutput, CommandSpec, Output } from '#command-line/program/command.js';
import {
  below,
  type Column,
  factsText,
  paragraphText,
  printable,
  timeColumn,
} from '#command-line/program/console.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { newestOnTop, screenfulTable } from '#command-line/program/screenful.js';
import { terminalWidth } from '#command-line/program/terminal-width.js';
import { SimilarNames } from '#policy/names/similar-names.js';
import { counted } from '#runtime/text/plural.js';
import { type Clock, systemClock } from '#runtime/time/clock.js';
import { DAY_MS, HOUR_MS, SECOND_MS } from '#runtime/time/units.js';
import { storedName } from '#summaries/displayed-names.js';
import {
  type AckStatus,
  isFullyAcknowledged,
  type KillWait,
  type ListPosition,
} from './ack-status.js';
import {
  administratorsKill,
  causesIn,
  causeToLift,
  describedCause,
  isDeactivated,
} from './cause-text.js';
import { earlierKillSentence, endsLater } from './earlier-kill.js';
import { killChecked, storedTarget, type Target } from './kill-target.js';
import { intendedKind, KILL_KINDS } from './kinds.js';
import { confirmEndOfDeactivation, liftOutput } from './lift-output.js';
import { ownKillWarning } from './own-kill.js';
import { type killEntry, killListDocument, killResult, liftResult } from './schemas.js';
import { fetchMarks, type Marks } from './unmatched-marks.js';
import { ackStatusFacts, waitingText } from './wait-output.js';

/** A temporary kill lasts at most a year; for longer, omit the expiration. */
const EXPIRES_IN_BOUNDS = {
  minMs: 1_000,
  maxMs: 366 * DAY_MS,
  // A kill of ten minutes is usual in an incident, and must not fail. One of ten months is not.
  likelyMaxMs: 270 * DAY_MS,
};
/** A wait lasts up to an hour, far longer than gateways need to reconnect. */
const WAIT_BOUNDS = { minMs: 100, maxMs: HOUR_MS };
const WAIT_DEFAULT = '30s';

/** Polls until all gateways have acknowledged, or until the timeout. */
type WaitForGateways = (
  api: Api,
  position: ListPosition,
  wait: KillWait,
  clock: Clock,
) => Promise<AckStatus>;

type Facts = ReadonlyArray<readonly [label: string, text: string]>;

interface KillRequest extends Target {
  readonly reason: string;
  readonly expiresAt?: string;
  readonly mayShorten: boolean;
  readonly wait?: KillWait;
}

const killCommand = (waitForGateways: WaitForGateways): CommandSpec => ({
  usage: 'kill <kind> [id]',
  description:
    'Kill switch: block a device, user, agent, model, … everywhere; `kill list` shows active ' +
    'kills',
  firstWords: ['list', ...KILL_KINDS],
  options: [
    {
      name: 'reason',
      value: 'TEXT',
      help: 'Reason, visible to everyone who sees the kill (required)',
    },
    {
      name: 'expires-in',
      value: 'DURATION',
      help: 'Lift the kill automatically after this duration, such as 1h',
    },
    {
      name: 'expires-at',
      value: 'TIME',
      help: 'Lift the kill automatically at this time, such as 2026-01-31T12:00Z',
    },
    { name: 'shorten', help: 'Replace a kill of the same target even if that one ends later' },
    {
      name: 'wait',
      help: 'Wait until every gateway has acknowledged, and list those that have not',
    },
    { name: 'connected-only', help: 'With --wait, wait only for connected gateways' },
    { name: 'yes', help: 'Do not ask, and succeed even if the name is unknown' },
    { name: 'timeout', value: 'DURATION', help: `Timeout for --wait (default ${WAIT_DEFAULT})` },
  ],
  prepare: ({ words, given }) => {
    // Only a bare `list` lists kills. Followed by an ID, it is a custom kind.
    if (words.length === 1 && words[0] === 'list') return listKills;
    const target = targetOf(words);
    const reason = reasonOf(given);
    const expiresAt = expiryOf(given);
    const wait = waitOf(given);
    const mayShorten = given.on('shorten');
    if (mayShorten && expiresAt === undefined) {
      throw new UsageError('--shorten requires --expires-in or --expires-at');
    }
    const request: KillRequest = {
      ...target,
      reason,
      mayShorten,
      ...(expiresAt === undefined ? {} : { expiresAt }),
      ...(wait === undefined ? {} : { wait }),
    };
    const isConfirmed = given.on('yes');
    return async (api, output) => {
      const { kind, id } = target;
      const resolved =
        kind === 'device' ? await resolveDevice(api, id, output) : storedTarget(target, output);
      const named = { ...request, id: resolved };
      return killChecked(api, { kind, id: resolved, typed: id }, output, isConfirmed, () =>
        killAndWait(api, named, output, waitForGateways),
      );
    };
  },
});

async function killAndWait(
  api: Api,
  request: KillRequest,
  output: Output,
  waitForGateways: WaitForGateways,
): Promise<CommandOutput> {
  const killed = await kill(api, request);
  const { value, place, facts } = killed;
  const { wait } = request;
  warnOfEarlierKill(request, value, output);
  if (wait !== undefined) await announceWait(killed, wait, output);
  const ownKill = await ownKillWarning(api, request);
  if (ownKill !== undefined) output.err(`halo: warning: ${printable(ownKill)}\n`);
  if (wait === undefined) {
    return { value, text: factsText(facts), sentence: killSentence(value.entry) };
  }
  // These lines continue those of `announceWait`, so their labels get the same width.
  const continued = (more: Facts) => factsText([...facts, ...more]).slice(factsText(facts).length);
  if (ownKill !== undefined) {
    const text = continued([['known', 'unconfirmed: repeat the command with another token']]);
    return { value, text, hasFailed: true };
  }
  const onWaiting = (status: AckStatus) => output.progress(waitingText(status, wait.connectedOnly));
  const acks = await waitForGateways(api, place, { ...wait, onWaiting }, systemClock);
  const marks = await fetchMarks(api, value.entry);
  warnOfGap(marks, output);
  const unmatched = marks.of(value.entry);
  const mark = unmatched === undefined ? [] : [['matches', `nothing. ${unmatched}`] as const];
  return {
    value: { ...value, ...acks, unmatched },
    text: continued([...ackStatusFacts(acks), ...mark]),
    hasFailed: !isFullyAcknowledged(acks, wait.connectedOnly),
  };
}

/** Writes to standard error, so that a script's log has it even if the script reads the JSON. */
function warnOfEarlierKill(request: KillRequest, killed: Killed['value'], output: Output): void {
  const earlier = earlierKillSentence(killed);
  if (earlier === undefined) return;
  const kept = administratorsKill(killed.entry) ?? killed.entry;
  const isLonger = killed.outcome === 'kept' && endsLater(kept, request);
  const advice = isLonger ? ' To shorten it, repeat the command with --shorten.' : '';
  output.err(`halo: ${printable(`${request.kind} ${request.id}: ${earlier}`)}${advice}\n`);
}

/** Reports the kill before the wait, which can be long, fail or be interrupted. */
async function announceWait(
  { value, facts }: Killed,
  wait: KillWait,
  output: Output,
): Promise<void> {
  const waiting = `Waiting up to ${wait.forMs / SECOND_MS} s for the gateways to confirm it.`;
  const sentences = `${killSentence(value.entry)} The kill is stored. ${waiting}`;
  if (output.isJson) output.err(`halo: ${printable(sentences)}\n`);
  else await output.write(terminalWidth() ? paragraphText(sentences) : factsText(facts));
}

function killSentence(entry: Received<typeof killEntry>): string {
  const { kind, id, causes } = entry;
  const end = administratorsKill(entry)?.expiresAt ?? 'the kill is lifted';
  const more = isDeactivated(causes) ? ', and for as long as SCIM has the user deactivated' : '';
  return `Killed ${kind} ${id}. It is blocked until ${end}${more}.`;
}

function warnOfGap({ gap }: Marks, output: Output): void {
  if (gap !== undefined) output.err(`halo: warning: ${printable(gap)}\n`);
}

type Entry = Received<typeof killEntry> & { readonly unmatched: string | undefined };
const COLUMNS: readonly Column<Entry>[] = [
  { heading: 'KIND', value: ({ kind }) => kind },
  { heading: 'ID', value: ({ id }) => id },
  below(timeColumn('KILLED', ({ at }) => at)),
  below(timeColumn('EXPIRES', ({ expiresAt }) => expiresAt)),
  below({ heading: 'BY', value: ({ by }) => by }),
  below({ heading: 'REASON', value: ({ reason }) => reason }),
];

/** Only a list in which a deactivation is a cause has this column. */
const CAUSE: Column<Entry> = { heading: 'CAUSE', value: (entry) => causesIn(entry)[0]?.type ?? '' };

/** A kill with several causes has a row for each. */
function rowsOf(entry: Entry): Entry[] {
  if (entry.causes === undefined) return [entry];
  return entry.causes.map((one) => ({ ...entry, expiresAt: undefined, ...one, causes: [one] }));
}

const MARK: Column<Entry> = {
  heading: 'NOTE',
  isBelow: true,
  value: ({ unmatched }) => (unmatched === undefined ? '' : `matches nothing. ${unmatched}`),
};

async function listKills(api: Api, output: Output): Promise<CommandOutput> {
  const list = await readList(api);
  if (list.entries.length === 0) return { value: list, text: 'No active kills.\n' };
  const marks = await fetchMarks(api);
  warnOfGap(marks, output);
  const entries = list.entries.map((entry) => ({ ...entry, unmatched: marks.of(entry) }));
  const isMarked = entries.some(({ unmatched }) => unmatched !== undefined);
  const count = counted(entries.length, 'kill is', 'kills are');
  const verdict = terminalWidth() === undefined ? '' : `\n${count} active.\n`;
  const hasCauses = entries.some(({ causes }) => causes !== undefined);
  const shown = hasCauses ? COLUMNS.toSpliced(2, 0, CAUSE) : COLUMNS;
  const columns = isMarked ? [...shown, MARK] : shown;
  const rows = newestOnTop(entries, ({ at }) => Date.parse(at)).flatMap(rowsOf);
  const text = screenfulTable(columns, rows, verdict);
  return { value: { ...list, entries }, text };
}

const LIFT: CommandSpec = {
  usage: 'lift <kind> <id>',
  alias: 'unkill',
  firstWords: KILL_KINDS,
  description: 'Lift a kill, and report what still blocks the target',
  prepare: ({ words }) => {
    const { kind, id } = targetOf(words);
    return async (api, output) => {
      const list = await readList(api);
      const stored = storedName(kind, id).toLowerCase();
      const entry = list.entries.find((one) => one.kind === kind && one.id === stored);
      const query = { cause: causeToLift(entry), seen: positionOf(list) };
      const endsDeactivation = await confirmEndOfDeactivation(entry, output);
      const lift = async (one: string) =>
        readAs(
          liftResult,
          await api.call('DELETE /api/v1/kill-list/{kind}/{id}', {
            path: { kind, id: one },
            query,
          }),
        );
      // An entry may hold a device's name, if it was created through the API.
      const literal = await lift(id);
      const isName = kind === 'device' && literal.lifted === false;
      const resolved = isName ? await resolveDevice(api, id, output) : id;
      const value = resolved === id ? literal : await lift(resolved);
      const { facts, sentence, notices } = liftOutput({ kind, id }, value, endsDeactivation);
      for (const notice of notices) output.err(`halo: ${printable(notice)}\n`);
      const wasKilled = value.lifted !== false || value.remaining !== undefined;
      const meant = wasKilled ? undefined : similarKill(list.entries, { kind, id });
      if (meant !== undefined)
        output.err(`halo: did you mean ${printable(meant)}? It stays killed\n`);
      return { value, text: factsText(facts), sentence, hasFailed: meant !== undefined };
    };
  },
};

/** The active kill whose target differs only by a typo, a user's domain, or its kind. */
function similarKill(entries: readonly Target[], { kind, id }: Target): string | undefined {
  const meantKind = intendedKind(kind) ?? kind;
  const ids = entries.filter((one) => one.kind === meantKind).map((one) => one.id);
  const names = new SimilarNames(ids);
  const meant =
    names.respelled(id) ??
    names.mistyped(id) ??
    ids.find((one) => one.startsWith(`${id.toLowerCase()}@`));
  if (meant !== undefined) return `${meantKind} ${meant}`;
  const ofOtherKind = entries.find((one) => one.id === id);
  return ofOtherKind && `${ofOtherKind.kind} ${id}`;
}

export function killListCommands(waitForGateways: WaitForGateways): readonly CommandSpec[] {
  return [killCommand(waitForGateways), LIFT];
}

/** Reads the kind and the ID, without the whitespace that often comes with a pasted name. */
function targetOf(words: readonly string[]): Target {
  const [kind = '', id = ''] = words.map((word) => word.trim());
  if (kind === '' || id === '')
    throw new UsageError('specify a kind and an ID, such as: agent NAME');
  return { kind, id };
}

function expiryOf(given: GivenOptions<string>): string | undefined {
  const after = given.text('expires-in');
  const at = given.text('expires-at');
  if (after !== undefined && at !== undefined) {
    throw new UsageError('specify either --expires-in or --expires-at, not both');
  }
  if (after !== undefined) {
    const afterMs = parseDurationMs('--expires-in', after, EXPIRES_IN_BOUNDS);
    return new Date(systemClock.wallMs() + afterMs).toISOString();
  }
  if (at === undefined) return undefined;
  // Require an offset, so that the time does not depend on this machine's time zone.
  if (!/^\d{4}-\d\d-\d\d[Tt].*([Zz]|[+-]\d\d:\d\d)$/.test(at) || Number.isNaN(Date.parse(at))) {
    throw new UsageError(
      '--expires-at must be a timestamp with offset, such as 2026-01-31T12:00:00Z',
    );
  }
  return new Date(Date.parse(at)).toISOString();
}

function waitOf(given: GivenOptions<string>): KillWait | undefined {
  const timeout = given.text('timeout');
  const connectedOnly = given.on('connected-only');
  if (given.on('wait')) {
    const forMs = parseDurationMs('--timeout', timeout ?? WAIT_DEFAULT, WAIT_BOUNDS);
    return { forMs, connectedOnly };
  }
  if (timeout !== undefined) throw new UsageError('--timeout requires --wait');
  if (connectedOnly) throw new UsageError('--connected-only requires --wait');
  return undefined;
}

interface Killed {
  readonly value: Received<typeof killResult>;
  readonly place: ListPosition;
  readonly facts: Facts;
}

async function kill(api: Api, request: KillRequest): Promise<Killed> {
  const { kind, id, reason, expiresAt, mayShorten } = request;
  const seen = mayShorten ? positionOf(await readList(api)) : undefined;
  const query = { shorten: String(mayShorten), seen };
  const input = { path: { kind, id }, query, body: { reason, expiresAt } };
  const value = readAs(killResult, await api.call('PUT /api/v1/kill-list/{kind}/{id}', input));
  const { entry, epoch, version } = value;
  const own = administratorsKill(entry) ?? entry;
  const others = causesIn(entry).filter(({ type }) => type !== 'administrator');
  const facts: Facts = [
    ['killed', `${entry.kind} ${entry.id}`],
    ['reason', own.reason],
    ['by', own.by],
    ['expires', own.expiresAt ?? 'never'],
    ...others.map((cause) => ['also', describedCause(cause)] as const),
    ['version', String(version)],
  ];
  return { value, place: { epoch, version }, facts };
}

/** A replica can run a request long after this command has ended. It then spares a newer kill. */
function positionOf({ epoch, version }: ListPosition): string {
  return `${epoch}.${version}`;
}

async function readList(api: Api): Promise<Received<typeof killListDocument>> {
  return readAs(killListDocument, await api.call('GET /api/v1/kill-list'));
}
