/** The sessions actor's calls, as plain data that crosses threads. */

import {
  type ForgetCredentials,
  packAuthentication,
  type StillAllowed,
  unpackAuthentication,
} from '../../../credentials/auth-cache.js';
import type { Role, TemporaryRoles } from '../../../credentials/roles.js';
import type { View } from '../../../http/schema/view.js';
import { actor, broadcast, type Client, read, write } from '../../../runtime/actors/contract.js';
import type { PrefixPage } from '../../../runtime/collections/key-index.js';
import type { ByAdmin } from '../../../writes/idempotency.js';
import type { session } from './schemas.js';

/** A session as callers see it. */
export type SessionView = View<typeof session>;

/** Where a sign-in came from: with it the provider can end it too. */
export interface ProviderSession {
  readonly issuer: string;
  /** The provider's name of the person. */
  readonly subject: string;
  /** The provider's name of its own session (`sid`). */
  readonly session?: string;
  /** Of the ID token, on the provider's clock. */
  readonly issuedAtMs: number;
  /** The ID token, sealed: the provider wants it back at the sign-out. */
  readonly sealedIdToken: string;
}

/**
 * Makes a session of a sign-in that somebody else has checked. Codes: `login_state_invalid` for an
 * attempt that has made one before, `user_inactive`, `user_killed`, `identity_conflict`.
 */
export interface SignIn {
  readonly user: string;
  readonly groups: readonly string[];
  /** Names the attempt, on whichever replica its answer arrives: it makes one session. */
  readonly attempt: string;
  readonly idleMs: number;
  readonly maxMs: number;
  /** Whether neighbours of this host are to be let in with a secret of their own. */
  readonly withNeighbors: boolean;
  /** Absent: nobody has to be told of its end. */
  readonly provider?: ProviderSession;
}

/** The secrets in the clear, here and never again. */
export interface SignedIn {
  readonly session: SessionView;
  /** Good everywhere at this host. */
  readonly secret: string;
  /** Good only where proxies ask whether somebody is signed in. */
  readonly neighbourSecret?: string;
}

/**
 * Ends the sessions with these secrets, be they for neighbours: a browser at a neighbour's host has
 * no other. A session that is over changes nothing.
 */
export interface SignOut {
  readonly digests: readonly string[];
}

/** What the provider has to be told. */
export interface SignedOut {
  readonly sealedIdToken?: string;
}

/** The provider says that somebody has signed out there: OpenID Connect Back-Channel Logout 1.0. */
export interface SignOutByProvider {
  readonly issuer: string;
  /** Its session; also one whose sign-in is still under way. */
  readonly session?: string;
  /** Without `session`: all of that person's whose ID token is not newer than `issuedAtMs`. */
  readonly subject?: string;
  readonly issuedAtMs: number;
}

/** Ends one session, whoever's it is. Code: `session_not_found`. */
export interface RevokeSession extends ByAdmin {
  readonly id: string;
  /** Only if it is a session of this user. */
  readonly ofUser?: string;
}

/** How many sessions it ended, and the ref of the evidence; absent: none was left. */
export interface Revoked {
  readonly revoked: number;
  readonly ref?: string;
}

/** One page of the sessions in force, or of one user's. */
export interface ListSessions {
  readonly limit: number;
  /** What `next` of the page before said; 0 for the first page. */
  readonly after: number;
  readonly user?: string;
}

/** A page, and the history whose places it names: a cursor is good only within its epoch. */
export interface SessionPage {
  readonly items: readonly SessionView[];
  /** Where to go on; absent on the last page. */
  readonly next?: number;
  readonly epoch: string;
}

/** Who a secret lets in. */
export interface SignedInPerson {
  readonly id: string;
  readonly user: string;
  readonly groups: readonly string[];
  readonly roles: readonly Role[];
  /** A secret for neighbours: it says who somebody is, and lets nobody act here. */
  readonly isNeighbor: boolean;
  readonly temporary?: TemporaryRoles;
}

/** The answer to `authenticate`, as one string. */
export function packPerson(person: SignedInPerson, holds: 'once' | 'lasting' = 'once'): string {
  return packAuthentication(JSON.stringify(person), holds);
}

/** Who is in a packed answer. */
export function personIn(text: string): SignedInPerson {
  return JSON.parse(unpackAuthentication(text)) as SignedInPerson;
}

/** When sessions were last used, as front threads asked for them: by id, on the store's clock. */
export interface NoteUse {
  readonly usedAtMs: ReadonlyMap<string, number>;
}

/** A user's groups, from SCIM and their latest sign-in, and the roles that follow from them. */
export interface UserAccess {
  readonly groups: readonly string[];
  readonly roles: readonly Role[];
  /** The number of active sessions. */
  readonly sessions: number;
}

/** The calls of the sessions actor. Whatever ends a session may use the operators' reserve. */
export const sessions = actor(
  'sessions',
  { place: 0, broadcast: broadcast<ForgetCredentials>() },
  {
    /**
     * The hot path: a secret's digest in, `SignedInPerson` out, as `packPerson` packs it, or
     * `session_over`, `user_killed`, `roles_awaited`.
     */
    authenticate: read<string, string>(),
    /** Like `authenticate`, but does not count as use of the session. */
    authenticatePoll: read<string, string>(),
    /** By ID; null unless it is active. */
    get: read<string, SessionView | null>(),
    /** Names of users with a stored session. */
    userNames: read<PrefixPage, readonly string[]>(),
    /** In the order of the given names. */
    accessOf: read<readonly string[], readonly UserAccess[]>(),
    /** Whether whoever was let in, and not forgotten since, still is. */
    stillAllowed: read<void, StillAllowed>({ shared: true }),
    list: read<ListSessions, SessionPage>(),
    /** How many sessions of that user their last deprovisioning ended. */
    endedOf: read<string, number>(),
    /** Whether a session of that user is stored, active or not. */
    knows: read<string, boolean>(),
    /** Users with sessions whom no directory service has. */
    unprovisioned: read<void, readonly string[]>(),
    /** How many sessions of that user the last sign-out of all of them ended. */
    signedOutOf: read<string, number>(),
    signIn: write<SignIn, SignedIn>(),
    signOut: write<SignOut, SignedOut>({ operator: true, revokes: true }),
    signOutByProvider: write<SignOutByProvider, Revoked>({ operator: true, revokes: true }),
    revoke: write<RevokeSession, Revoked>({ operator: true, revokes: true }),
    noteUse: write<NoteUse, void>(),
    /** Binds names of sessions that an earlier release stored. Returns whether some remain. */
    seedBindings: write<void, boolean>(),
  },
);

/** The sessions actor, as those see it who ask. */
export type SessionsClient = Client<typeof sessions>;
