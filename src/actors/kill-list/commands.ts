import type { Api } from '#cli/api/api.js';
import { type Received, readAs } from '#cli/api/read-response.js';
import { forKnownUser } from '#cli/api/unknown-user.js';
import type { GivenOptions } from '#cli/options/option-table.js';
import { parseDurationMs } from '#cli/options/option-values.js';
import { reasonOf } from '#cli/options/reason-option.js';
import type { CommandOutput, CommandSpec } from '#cli/program/command.js';
import { type Column, factsText, tableText, timeColumn } from '#cli/program/console.js';
import { UsageError } from '#cli/program/exit-codes.js';
import { systemClock } from '#runtime/time/clock.js';
import {
  ackStatusText,
  isFullyAcknowledged,
  type ListPosition,
  type WaitForGateways,
} from './ack-status.js';
import { killChecked, type Target } from './kill-target.js';
import { type killEntry, killListDocument, killResult, liftResult } from './schemas.js';

/** A temporary kill lasts at most a year; for longer, omit the expiration. */
const EXPIRES_IN_BOUNDS = { minMs: 1_000, maxMs: 366 * 24 * 3_600_000 };
/** Up to an hour, far longer than gateways need to reconnect. */
const WAIT_BOUNDS = { minMs: 100, maxMs: 3_600_000 };
const WAIT_DEFAULT = '30s';

interface KillRequest extends Target {
  readonly reason: string;
  readonly expiresAt?: string;
  readonly wait?: { readonly forMs: number; readonly connectedOnly: boolean };
}

const killCommand = (waitForGateways: WaitForGateways): CommandSpec => ({
  usage: 'kill <kind> [id]',
  description:
    'Kill switch: block a device, user, agent, model, … everywhere; `kill list` shows active ' +
    'kills',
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
    {
      name: 'wait',
      help: 'Wait until every gateway has acknowledged, and list those that have not',
    },
    { name: 'connected-only', help: 'With --wait, wait only for connected gateways' },
    { name: 'yes', help: 'Do not ask for confirmation, even for an unknown kind or name' },
    { name: 'timeout', value: 'DURATION', help: `Timeout for --wait (default ${WAIT_DEFAULT})` },
  ],
  prepare: ({ words, given }) => {
    // Only a bare `list` lists kills. Followed by an ID, it is a custom kind.
    if (words.length === 1 && words[0] === 'list') return listKills;
    const target = targetOf(words);
    const reason = reasonOf(given);
    const expiresAt = expiryOf(given);
    const wait = waitOf(given);
    const request: KillRequest = {
      ...target,
      reason,
      ...(expiresAt === undefined ? {} : { expiresAt }),
      ...(wait === undefined ? {} : { wait }),
    };
    const skipPrompt = given.on('yes');
    return (api, output) =>
      killChecked(api, request, output, skipPrompt, async () => {
        const { value, place, facts } = await kill(api, request);
        if (request.wait === undefined) return { value, text: factsText(facts) };
        const acks = await waitForGateways(api, place, request.wait, systemClock);
        return {
          value: { ...value, ...acks },
          text: factsText([...facts, ['known', ackStatusText(acks)]]),
          hasFailed: !isFullyAcknowledged(acks, request.wait.connectedOnly),
        };
      });
  },
});

type Entry = Received<typeof killEntry>;
const COLUMNS: readonly Column<Entry>[] = [
  { heading: 'KIND', value: ({ kind }) => kind },
  { heading: 'ID', value: ({ id }) => id },
  timeColumn('KILLED', ({ at }) => at),
  timeColumn('EXPIRES', ({ expiresAt }) => expiresAt),
  { heading: 'BY', value: ({ by }) => by },
  { heading: 'REASON', value: ({ reason }) => reason },
];

async function listKills(api: Api): Promise<CommandOutput> {
  const value = await api.get('/api/v1/kill-list');
  const { entries } = readAs(killListDocument, value);
  const text = entries.length === 0 ? 'No active kills.\n' : tableText(COLUMNS, entries);
  return { value, text };
}

const LIFT: CommandSpec = {
  usage: 'lift <kind> <id>',
  description: 'Lift a kill; does nothing if the target is not killed',
  prepare: ({ words }) => {
    const { kind, id } = targetOf(words);
    return forKnownUser(kind === 'user' ? id : undefined, async (api) => {
      const value = readAs(liftResult, await api.delete(pathOf(kind, id)));
      const place = ['version', String(value.version)] as const;
      // Report a no-op, or a misspelled name would look lifted while the target stays killed.
      const wasKilled = value.lifted !== false;
      const nothing = ['lifted', `nothing: ${kind} ${id} was not killed`] as const;
      return { value, text: factsText(wasKilled ? [place] : [nothing, place]) };
    });
  },
};

export function killListCommands(waitForGateways: WaitForGateways): readonly CommandSpec[] {
  return [killCommand(waitForGateways), LIFT];
}

/** Trims whitespace, which often comes with a pasted name. */
function targetOf(words: readonly string[]): Target {
  const [kind = '', id = ''] = words.map((word) => word.trim());
  if (kind === '' || id === '') throw new UsageError('specify a kind and an ID');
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

function waitOf(given: GivenOptions<string>): KillRequest['wait'] {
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
  readonly value: object;
  readonly place: ListPosition;
  readonly facts: ReadonlyArray<readonly [string, string]>;
}

async function kill(api: Api, request: KillRequest): Promise<Killed> {
  const { kind, id, reason, expiresAt } = request;
  const body = expiresAt === undefined ? { reason } : { reason, expiresAt };
  const value = readAs(killResult, await api.put(pathOf(kind, id), body));
  const { entry, epoch, version } = value;
  const facts: (readonly [string, string])[] = [
    ['killed', `${entry.kind} ${entry.id}`],
    ['reason', entry.reason],
    ['by', entry.by],
    ['expires', entry.expiresAt ?? 'never'],
    ['version', String(version)],
  ];
  return { value, place: { epoch, version }, facts };
}

function pathOf(kind: string, id: string): string {
  return `/api/v1/kill-list/${encodeURIComponent(kind)}/${encodeURIComponent(id)}`;
}
