/**
 * Audit event kinds for actions and decisions: their names, originators and data. Each module
 * defines its kinds in its own `audit-events.ts`. A test checks that the table in
 * `docs/reference/audit-events.md` matches. A kind and its fields are permanent, because audit logs
 * contain them. A field that does not apply is null, never absent.
 */
import type { Json } from '#audit/format/canonical-json.js';
import type { Party } from '#audit/format/event.js';
import type { RestoreRule } from './redo.js';

export interface AuditEventKind {
  readonly when: string;
  /** The possible values of `by.type`. */
  readonly by: readonly string[];
  /** Describes each field. None may hold a secret, or a digest that could be brute-forced. */
  readonly data: Readonly<Record<string, string>>;
  /** The console's wording. `{by}` is the initiator; any other `{path}` is a field of `data`. */
  readonly sentence: string;
  /** Whether a restore that loses the event repeats it, reports it, or need not do either. */
  readonly restore: RestoreRule;
}

export type AuditEventTable = Readonly<Record<string, AuditEventKind>>;

/** The registry of kinds. Modules add theirs with `declare module`; no others can be recorded. */
export interface AuditEventKinds extends Readonly<Record<never, AuditEventKind>> {}

export type AuditEventKindName = keyof AuditEventKinds;

export type AuditEventData<Kind extends AuditEventKindName> = {
  readonly [Field in keyof AuditEventKinds[Kind]['data']]: Json;
};

/** An event without its time, which comes from the storage clock. */
export type AuditEvent<Kind extends AuditEventKindName = AuditEventKindName> = {
  readonly [One in Kind]: {
    readonly kind: One;
    readonly by: Party;
    readonly data: AuditEventData<One>;
  };
}[Kind];

/** The party for automatic actions, on any replica. */
export const SERVER: Party = { type: 'server', id: 'server' };

/** `name` is the name of the admin token. */
export function adminParty(name: string): Party {
  return { type: 'admin', id: name };
}

/** A signed-in user, by canonical name. Distinct from an admin token of the same name. */
export function userParty(user: string): Party {
  return { type: 'user', id: user };
}

export function isAdministrator({ type }: Party): boolean {
  return type === 'admin' || type === 'user';
}

export function deviceParty(id: string): Party {
  return { type: 'device', id };
}

/**
 * An enrollment token is identified by the ref of its creation event. One that was stored without a
 * ref is `unknown`.
 */
export function tokenParty(mintedIn: string | undefined): Party {
  return { type: 'enrollment-token', id: mintedIn ?? 'unknown' };
}

/** The largest value of a `Date`. An expiration can be later than this. */
const TIME_MAX_MS = 8.64e15;

/** Formats a time for event data: RFC 3339 in UTC with milliseconds, or null. */
export function eventTime(atMs: number): string;
export function eventTime(atMs: number | undefined): string | null;
export function eventTime(atMs: number | undefined): string | null {
  return atMs === undefined ? null : new Date(Math.min(atMs, TIME_MAX_MS)).toISOString();
}
