/**
 * Matches audit records by who acted and what was acted on. No index of the live log covers these
 * filters, so records are scanned, and most are ruled out by their text before parsing.
 */

import { containing, escaped, type Prefilter } from '#audit/format/prefilter.js';
import { exceptionsIn, rulesOf } from '#client/calls/call-rules.js';
import { DESTINATION_KIND } from '#coding-agents/hooks/facts.js';
import { CONFIG_CHANGED, changesOf, namesIn } from '#policy/changes/setting-changes.js';
import { mcpToolId } from '#policy/names/aliases.js';
import { canonicalUser, isUserType } from '#policy/request/user-name.js';
import { parseObject } from '#runtime/json.js';
import { commandTargetsOf, type DecisionData, reasonsOf } from '#summaries/summary.js';
import { ProgramFilter } from './program-filter.js';

/** A record must match every field that is set. */
export interface PartyFilter {
  /** Who acted: the record's `by.id`. */
  readonly actor?: string | undefined;
  /** What was acted on: the value or ID of one of `TARGET_FIELDS`, or a command's target. */
  readonly target?: string | undefined;
  /** A second ID that matches in the place of `target`. */
  readonly orTarget?: string | undefined;
  /** A policy rule among a decision's reasons. */
  readonly rule?: string | undefined;
  /** A user who acted, for whom an agent did, or to whom something was done. */
  readonly user?: string | undefined;
  /** The other names of `user`. */
  readonly otherNames?: readonly string[] | undefined;
  /** The IDs of the devices and API keys of `user`. */
  readonly owned?: readonly string[] | undefined;
  /** Only the allowed calls that observe mode would have denied. */
  readonly wouldDeny?: boolean | undefined;
  /** A program anywhere in a decision's command line. */
  readonly program?: string | undefined;
  /** An exception that allowed a decision: the ID of its request, or of its rule. */
  readonly exception?: string | undefined;
  /** Leaves out allowed calls and the tokens issued for them, which outnumber all else. */
  readonly omitsAllowed?: boolean | undefined;
}

/** The fields of an event's data that name what it concerns. */
const TARGET_FIELDS = [
  'edit',
  'target',
  'principal',
  'resource',
  'user',
  'device',
  'gateway',
  'session',
  'request',
  'budget',
  'subject',
  'approval',
  'group',
  'lease',
  'replica',
  'name',
  'mandate',
  'key',
  'jti',
];
const MEMBERS_CHANGED = 'directory-group.members-changed';

/**
 * Marks a record whose text need not contain a name as it is searched for, because a change of the
 * policy has names within longer texts, and in the letter case of its file.
 */
const CHANGE_MARK = `"kind":"${CONFIG_CHANGED}"`;

export interface Parties {
  readonly kind?: string | undefined;
  readonly by?: { readonly type?: unknown; readonly id?: unknown };
  readonly data?: Readonly<Record<string, unknown>>;
}

/**
 * Returns the test that rules out most records before they are parsed. To add a filter by name, add
 * a list of its spellings to `names`.
 */
export function partyPrefilter(filter: PartyFilter): Prefilter {
  const { actor, target, orTarget, rule, exception } = filter;
  const names = [
    spellingsOf(actor),
    targetSpellingsOf(target)?.concat(orTarget ?? []),
    usersOf(filter),
  ];
  // A name has only its closing quote, because a command's target follows its kind.
  const hasNeedles = containing([
    ...names.flatMap((all) =>
      all ? [[...all.map((name) => `${escaped(String(name))}"`), CHANGE_MARK]] : [],
    ),
    ...(rule === undefined ? [] : [[escaped(rule)]]),
    ...(exception === undefined ? [] : [['"exception:']]),
    ...(filter.wouldDeny ? [['"observed":"deny"']] : []),
  ]);
  if (filter.program === undefined) return hasNeedles;
  const program = new ProgramFilter(filter.program);
  return (lines) => hasNeedles(lines) && program.mayBeIn(lines.toString());
}

/**
 * Returns a predicate on a record's text, which it parses. A name matches as given or as a
 * canonical user name; invalid JSON never matches.
 */
export function partyMatcher(filter: PartyFilter): (text: string) => boolean {
  const { actor, target, orTarget, rule, exception } = filter;
  const users = usersOf(filter);
  const program = filter.program === undefined ? undefined : new ProgramFilter(filter.program);
  const actors = spellingsOf(actor);
  const targets = targetSpellingsOf(target)?.concat(orTarget ?? []);
  return (text) => {
    const record = (parseObject(text) ?? {}) as Parties;
    const decision: DecisionData = (record.kind === 'decision.made' && record.data) || {};
    if (filter.omitsAllowed && isAllowedCall(record)) return false;
    if (filter.wouldDeny && decision.hook?.observed !== 'deny') return false;
    if (users !== undefined && !isOfUser(record, filter)) return false;
    if (exception !== undefined && !isAllowedBy(decision, exception)) return false;
    if (rule !== undefined && !hasRule(record, rule)) return false;
    if (actors !== undefined && !actors.includes(record.by?.id)) return false;
    if (targets !== undefined && !targetsOf(record).some((id) => targets.includes(id)))
      return false;
    return program === undefined || program.isIn(decision);
  };
}

/** Returns the names of which a record must contain one to match `user`. */
export function usersOf(filter: PartyFilter): readonly unknown[] | undefined {
  const { user, otherNames = [], owned = [] } = filter;
  return spellingsOf(user)?.concat(otherNames, owned);
}

/**
 * Whether a record is about something that a user did, or that was done to them. An admin token or
 * an agent can have the name of a user, so the type counts too where the record has one.
 */
function isOfUser({ kind, by, data = {} }: Parties, filter: PartyFilter): boolean {
  const { user, otherNames = [], owned = [] } = filter;
  const isName = (one: unknown): boolean => !!spellingsOf(user)?.concat(otherNames).includes(one);
  const isOwned = (id: unknown): boolean => owned.includes(id as string);
  if (by?.type === 'user' ? isName(by.id) : by?.type === 'device' && isOwned(by.id)) return true;
  const { caller, principal } = data as DecisionData & { principal?: Parties['by'] };
  if (isUserType(String(principal?.type)) && isName(principal?.id)) return true;
  if (kind === 'decision.made') return isName(caller?.user);
  const { target, subject, device, key } = data as {
    target?: { kind?: unknown; id?: unknown };
  } & typeof data;
  const killed = target?.kind === 'user' ? target.id : undefined;
  const names = [data['user'], data['users'], subject, killed, changedNames({ kind, data })];
  return names.flat().some(isName) || [target?.id, subject, device, key].some(isOwned);
}

/** A call that a hook in observe mode would have stopped does not count as allowed. */
function isAllowedCall({ kind, data = {} }: Parties): boolean {
  if (kind !== 'decision.made') return kind === 'agent-token.issued';
  const hook = data['hook'] as { readonly observed?: unknown } | null | undefined;
  return data['decision'] === 'allow' && (hook?.observed ?? 'allow') === 'allow';
}

function isAllowedBy(data: DecisionData, exception: string): boolean {
  const used = data.decision === 'allow' ? exceptionsIn(reasonsOf(data)) : [];
  return used.some(({ rule, request }) => rule === exception || request === exception);
}

function hasRule({ data }: Parties, rule: string): boolean {
  const reasons = data?.['reasons'];
  return Array.isArray(reasons) && rulesOf(reasons.map(String))?.includes(rule) === true;
}

export function spellingsOf(name: string | undefined): readonly unknown[] | undefined {
  return name === undefined ? undefined : [name.trim(), canonicalUser(name)];
}

/**
 * Returns the forms of a target. A command's target can be given with its kind, as in
 * `kubeContext=prod`, and an MCP tool as `halo calls` displays it.
 */
export function targetSpellingsOf(name: string | undefined): readonly unknown[] | undefined {
  if (name === undefined) return undefined;
  const trimmed = name.trim();
  return spellingsOf(name)?.concat(trimmed.replace(DESTINATION_KIND, ''), mcpToolId(trimmed) ?? []);
}

/** Those whom a change of the policy or of a group's members names, also as canonical users. */
function changedNames({ kind, data = {} }: Parties): unknown[] {
  if (kind === MEMBERS_CHANGED) return [data['added'], data['removed']].flat();
  return changesOf({ kind, data })
    .flatMap(namesIn)
    .flatMap((name) => [name, canonicalUser(name)]);
}

export function targetsOf({ kind, data = {} }: Parties): unknown[] {
  // In `decision.made`, the field `decision` is the outcome; elsewhere it is a decision's ref.
  const fields = kind === 'decision.made' ? TARGET_FIELDS : [...TARGET_FIELDS, 'decision'];
  const ids = fields.map((field) => (data[field] as { id?: unknown } | null)?.id ?? data[field]);
  const reached = commandTargetsOf(data).map((one) => one.replace(DESTINATION_KIND, ''));
  // `caller` holds the user, teams, device and agents behind a decision.
  const behind = Object.values(data['caller'] ?? {}).flat();
  const requesters = [data['users'] ?? []].flat();
  return [...ids, ...reached, ...behind, ...requesters, ...changedNames({ kind, data })];
}
