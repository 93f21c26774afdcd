/**
 * Audit event kinds for administrative actions: their names, originators and data. Each stream
 * defines its kinds in its own `audit-events.ts`. A test checks that the table in
 * `docs/reference/audit-events.md` matches. A kind and its fields are permanent, because audit logs
 * contain them. A field that does not apply is null, never absent.
 */
import type { Json } from '../audit-format/canonical-json.js';
import type { Party } from '../audit-format/event.js';

/** One kind, for people. */
export interface AuditEventKind {
  readonly when: string;
  /** Types of party, as they stand in `by.type`. */
  readonly by: readonly string[];
  /** Each field of `data`. No field may hold a secret, nor a digest of something guessable. */
  readonly data: Readonly<Record<string, string>>;
}

/** The kinds of one stream, by their names. */
export type AuditEventTable = Readonly<Record<string, AuditEventKind>>;

/** Every kind there is: streams add theirs (`declare module`), and no other can be recorded. */
export interface AuditEventKinds extends Readonly<Record<never, AuditEventKind>> {}

/** The name of a kind. */
export type AuditEventKindName = keyof AuditEventKinds;

/** All fields of a kind, and no other. */
export type AuditEventData<Kind extends AuditEventKindName> = {
  readonly [Field in keyof AuditEventKinds[Kind]['data']]: Json;
};

/** A kind's fields and who did it; when it was, the store's clock says. */
export type AuditEvent<Kind extends AuditEventKindName = AuditEventKindName> = {
  readonly [One in Kind]: {
    readonly kind: One;
    readonly by: Party;
    readonly data: AuditEventData<One>;
  };
}[Kind];

/** What the server does by itself, on whichever replica. */
export const SERVER: Party = { type: 'server', id: 'server' };

/** An admin, by the name of the token that was used. */
export function adminParty(name: string): Party {
  return { type: 'admin', id: name };
}

/** A person who is signed in, by their canonical name: apart from a token of the same name. */
export function userParty(user: string): Party {
  return { type: 'user', id: user };
}

/** Whether somebody administers, with a token or signed in, and no program for itself. */
export function isAdministrator({ type }: Party): boolean {
  return type === 'admin' || type === 'user';
}

/** A device that acts for itself. */
export function deviceParty(id: string): Party {
  return { type: 'device', id };
}

/** Named by the ref of its minting; a token from before there was evidence has none. */
export function tokenParty(mintedIn: string | undefined): Party {
  return { type: 'enrollment-token', id: mintedIn ?? 'unknown' };
}

/** The last moment that a `Date` can say: a test of times may ask for a later one. */
const TIME_MAX_MS = 8.64e15;

/** A time as data says it: RFC 3339, UTC, milliseconds; null where there is none. */
export function actTime(atMs: number | undefined): string | null {
  return atMs === undefined ? null : new Date(Math.min(atMs, TIME_MAX_MS)).toISOString();
}
