/**
 * The preview in the kill dialog. While the user types, it looks the target up, explains what the
 * kill will block, and warns of a misspelled name or the wrong kind, which would block nothing. A
 * failed lookup never delays the kill. The budget dialogs reuse the lookups.
 */

import type { VNode } from 'preact';
import type { ResponseOf } from '#client/api/operations.js';
import { storedName } from '#summaries/displayed-names.js';
import { api, splitId } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import type { KillEntry, Overview, SearchResult } from '../../api/types.js';
import { useDebounced } from '../../components/filters.js';
import { Notice } from '../../components/layout.js';
import { OwnUserWarning } from '../../components/own-user-warning.js';
import { Time } from '../../components/time.js';
import { Warning } from '../../components/warning.js';
import { amount, counted } from '../../text/format.js';
import { subjectKind } from '../budgets/subject-kind.js';
import { devicesNamed, SameNamedDevices } from '../devices/names.js';
import { AlreadyKilled } from './earlier-kill.js';

export interface Target {
  readonly kind: string;
  readonly id: string;
}

export type KillList = ResponseOf<'GET /api/v1/kill-list'>;

/** The ID of the `datalist` that suggests targets. */
export const SUGGESTIONS = 'kill-targets';

export const EFFECTS: Readonly<Record<string, string>> = {
  user: 'Halos rejects all of this user’s devices, sessions and named admin tokens.',
  device: 'Halos rejects this device’s credential.',
  team: 'Gateways block the team’s members and their agents, also if another team pays for them.',
  'mcp-server': 'Gateways block every call to this MCP server.',
  tool: 'Gateways and hooks block every call to this tool, such as SERVER/TOOL or Bash.',
  program: 'Hooks block every command that runs this program.',
  host: 'Gateways block connections to this host: HOST, HOST:PORT or *.DOMAIN.',
  other:
    'Gateways that follow the kill list block it, and Halos denies its authorization requests.',
};

/** The target's entry, if it is killed. */
export function useKillEntry({ kind, id }: Target): KillEntry | undefined {
  const entries = useResource(api('GET /api/v1/kill-list')).data?.entries;
  return entries?.find((entry) => entry.kind === kind && entry.id === id);
}

/**
 * Returns the names to suggest, each with a label: search results for users and devices, and
 * otherwise the budget subjects that may be of that kind.
 */
function suggestionsOf(
  kind: string,
  found: readonly SearchResult[],
  spend: Overview['spend'],
): Map<string, string> {
  if (kind === 'user' || kind === 'device') {
    return new Map(found.filter((one) => one.kind === kind).map(({ id, name }) => [id, name]));
  }
  const budgets = spend.filter(({ budget }) => (subjectKind(budget) ?? kind) === kind);
  const names = budgets.map(({ budget }) => budget.name);
  const subjects = found.filter(
    (one) => one.kind === 'subject' && names.includes(splitId(one.id)[0]),
  );
  const top = budgets.flatMap(({ budget, top }) =>
    top.map(
      ({ subject, used }) =>
        [subject, `${amount(used, budget.unit)} used in ${budget.name}`] as const,
    ),
  );
  return new Map([
    ...top,
    ...subjects
      .filter(({ name }) => !top.some(([one]) => one === name))
      .map(({ name }) => [name, 'Has a budget'] as const),
  ]);
}

interface TargetLookup {
  /** Whether Halos has seen the target. Undefined until the lookup succeeds. */
  readonly isKnown: boolean | undefined;
  readonly fact?: string | VNode | undefined;
  /** The ID of a device, which may have been found by its name. */
  readonly id?: string;
}

/**
 * Looks the target up. A user, team or device has its own route. Any other kind counts as known if
 * it has a `suggestion` (its label among the suggested names) or a decision in the audit log. An
 * empty ID sends no request.
 */
export function useTargetLookup({ kind, id }: Target, suggestion?: string): TargetLookup {
  const lookups = {
    user: api('GET /api/v1/users', { query: { q: id, limit: 1 } }),
    team: api('GET /api/v1/teams'),
    device: devicesNamed(id),
    other: api('GET /api/v1/audit', { query: { target: id, kind: 'decision.made', tail: 1 } }),
  };
  type LookupResponse<Kind extends keyof typeof lookups> = NonNullable<
    (typeof lookups)[Kind]['response']
  >;
  const lookup = kind === 'user' || kind === 'team' || kind === 'device' ? kind : 'other';
  const { data } = useResource<unknown>(id === '' ? undefined : lookups[lookup], 0);
  if (data === undefined) return { isKnown: undefined };
  if (kind === 'device') {
    const [device, other] = (data as LookupResponse<'device'>).items;
    if (device === undefined || other !== undefined) return { isKnown: device !== undefined };
    return { isKnown: true, id: device.id, fact: `${device.name}, a device of ${device.user}` };
  }
  if (kind === 'team') {
    const team = (data as LookupResponse<'team'>).items.find(({ name }) => name === id);
    if (team === undefined) return { isKnown: false };
    const counts = [counted(team.groups.length, 'group'), counted(team.users.length, 'user')];
    return {
      isKnown: true,
      fact: `${counts.join(', ')} and ${counted(team.agents.length, 'agent')}`,
    };
  }
  if (kind === 'user') {
    const [found] = (data as LookupResponse<'user'>).items;
    if (found?.user.toLowerCase() !== id.toLowerCase()) return { isKnown: false };
    return {
      isKnown: true,
      fact: `${counted(found.devices, 'device')} and ${counted(found.sessions ?? 0, 'session')}`,
    };
  }
  const [last] = (data as LookupResponse<'other'>).items;
  const fact =
    suggestion ??
    (last && (
      <>
        Last authorization request: <Time at={last.at} />
      </>
    ));
  return { isKnown: fact !== undefined, fact };
}

/** The kinds that the server's name check covers. */
const CHECKED_KINDS = ['agent', 'workload', 'model', 'provider', 'mcp-server', 'tool', 'team'];

/** `GET /names/{kind}/{name}`. */
type CheckedName = ResponseOf<'GET /api/v1/names/{kind}/{name}'>;

export function useCheckedName({ kind, id }: Target): CheckedName | undefined {
  const isChecked = id !== '' && CHECKED_KINDS.includes(kind);
  return useResource(
    isChecked ? api('GET /api/v1/names/{kind}/{name}', { path: { kind, name: id } }) : undefined,
    0,
  ).data;
}

/**
 * Whether Halos has never seen a name. The server's check decides, or else the console's lookup.
 */
export function isUnknown(checked: CheckedName | undefined, isKnown: boolean | undefined): boolean {
  return checked?.status === 'unknown' || (checked?.status !== 'known' && isKnown === false);
}

/** Describes the target, warns if Halos has never seen it, and suggests names. */
export function KillPreview({
  kind,
  id: typed,
  seconds,
}: Target & { readonly seconds: number }): VNode {
  const label = useDebounced(typed);
  const id = storedName(kind, label);
  const found = useResource(
    id === '' ? undefined : api('GET /api/v1/search', { query: { q: id, limit: 100 } }),
    0,
  );
  const overview = useResource(api('GET /api/v1/overview')).data;
  const suggestions = suggestionsOf(kind, found.data?.items ?? [], overview?.spend ?? []);
  const {
    isKnown,
    fact,
    id: deviceId,
  } = useTargetLookup({ kind, id: kind && id }, suggestions.get(id));
  const checked = useCheckedName({ kind, id });
  // The form starts without a kind or with `agent`, so check whether the name is a user or a
  // device.
  const mayBeMistaken = kind === '' || kind === 'agent';
  const isUser = useTargetLookup({ kind: 'user', id: mayBeMistaken ? id : '' }).isKnown;
  const isDevice = useTargetLookup({ kind: 'device', id: mayBeMistaken ? id : '' }).isKnown;
  const entry = useKillEntry({ kind, id: deviceId ?? id });
  const list = useResource(api('GET /api/v1/kill-list')).data;
  const connected = overview?.counts.connectedGateways;
  return (
    <div class="stack tight" aria-live="polite">
      <datalist id={SUGGESTIONS}>
        {[...suggestions].map(([value, label]) => (
          <option key={value} value={value}>
            {label}
          </option>
        ))}
      </datalist>
      {kind !== '' && (
        <Notice tone="neutral">
          {fact && (
            <p>
              <strong>{fact}</strong>
            </p>
          )}
          {EFFECTS[kind] ?? EFFECTS.other}
          {connected !== undefined &&
            ` ${counted(connected, 'gateway is', 'gateways are')} connected.`}
        </Notice>
      )}
      {id.toLowerCase() !== label.toLowerCase() && (
        <Notice tone="info" title={`This kills the ${kind} ${id}`} />
      )}
      {kind === 'user' && <OwnUserWarning user={id} />}
      {isUser && (
        <Notice tone={kind === '' ? 'info' : 'warning'} title={`${id} is a user`}>
          To stop this user, the kind must be User.
        </Notice>
      )}
      {isDevice && (
        <Notice tone={kind === '' ? 'info' : 'warning'} title={`${id} is a device`}>
          To stop this device, the kind must be Device.
        </Notice>
      )}
      {kind === 'device' && <SameNamedDevices name={id} />}
      {entry && list && (
        <AlreadyKilled
          key={`${kind}/${entry.id}/${entry.at}`}
          entry={entry}
          list={list}
          seconds={seconds}
        />
      )}
      {checked?.status === 'known' &&
        checked.warnings.map((warning) => (
          <Notice key={warning} tone="warning" title="Check this team’s groups">
            {warning}
          </Notice>
        ))}
      {!entry && !isDevice && isUnknown(checked, isKnown) && found.data && (
        <Warning title={`Halos has not seen this ${kind}`}>
          {checked?.suggestion && <strong>Did you mean {checked.suggestion}? </strong>}
          Check the spelling: a misspelled name blocks nothing.
        </Warning>
      )}
    </div>
  );
}
