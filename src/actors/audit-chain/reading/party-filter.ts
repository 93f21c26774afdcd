/** The `actor`, `target` and `rule` filters. No index covers them, so records are scanned. */

import { rulesOf } from '#client/calls/call-rules.js';
import { canonicalUser } from '#policy/request/user-name.js';
import { parseObject } from '#runtime/json.js';

/** A record must match every field that is set. */
export interface PartyFilter {
  /** Who acted: the record's `by.id`. */
  readonly actor?: string | undefined;
  /** What was acted on: the value or ID of one of `TARGET_FIELDS`. */
  readonly target?: string | undefined;
  /** With `target`: a second ID that matches in its place. */
  readonly orTarget?: string | undefined;
  /** A policy rule among a decision's reasons. */
  readonly rule?: string | undefined;
}

/** The fields of an event's data that name what it concerns. */
const TARGET_FIELDS = [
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
];

export interface Parties {
  readonly kind?: string;
  readonly by?: { readonly id?: unknown };
  readonly data?: Readonly<Record<string, unknown>>;
}

/**
 * Returns a predicate on a record's text. A name matches as given or as a canonical user name;
 * invalid JSON never matches.
 */
export function partyMatcher(filter: PartyFilter): (text: string) => boolean {
  const { actor, target, orTarget, rule } = filter;
  const actors = spellingsOf(actor);
  const targets = spellingsOf(target)?.concat(orTarget ?? []);
  // Records are canonical JSON, so most can be ruled out without parsing them.
  const quoted = [actors, targets].flatMap((names) =>
    names ? [names.map((name) => JSON.stringify(name))] : [],
  );
  return (text) => {
    if (!quoted.every((names) => names.some((name) => text.includes(name)))) return false;
    if (rule !== undefined && !text.includes(rule)) return false;
    const record = (parseObject(text) ?? {}) as Parties;
    if (rule !== undefined && !hasRule(record, rule)) return false;
    if (actors !== undefined && !actors.includes(record.by?.id)) return false;
    return targets === undefined || targetsOf(record).some((id) => targets.includes(id));
  };
}

function hasRule({ data }: Parties, rule: string): boolean {
  const reasons = data?.['reasons'];
  return Array.isArray(reasons) && rulesOf(reasons.map(String))?.includes(rule) === true;
}

export function spellingsOf(name: string | undefined): readonly unknown[] | undefined {
  return name === undefined ? undefined : [name.trim(), canonicalUser(name)];
}

export function targetsOf({ kind, data = {} }: Parties): unknown[] {
  // In `decision.made`, the field `decision` is the outcome; elsewhere it is a decision's ref.
  const fields = kind === 'decision.made' ? TARGET_FIELDS : [...TARGET_FIELDS, 'decision'];
  const ids = fields.map((field) => (data[field] as { id?: unknown } | null)?.id ?? data[field]);
  // The user, teams, device and agents behind a decision.
  return [...ids, ...Object.values(data['caller'] ?? {}).flat()];
}
