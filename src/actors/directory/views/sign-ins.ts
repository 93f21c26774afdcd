/**
 * Remembers the groups that each user's last sign-in claimed, and when the user must sign in again.
 * These outlive the session, so that teams also apply to the user's devices. The sessions actor
 * writes this stream.
 *
 * A "claim" is the list of groups that the identity provider sent at a sign-in. It is incomplete if
 * the provider did not send them all.
 */

import { DAY_MS } from '#runtime/time/units.js';
import { decodeEnvelope, encodeFields } from '#storage/envelope.js';
import type { Append, StoredRecord } from '#storage/store.js';
import { StoreError } from '#storage/store-error.js';

export const SIGN_INS_STREAM = 'sign-ins';
/** Has one record, a `SignInLimit`. */
export const SIGN_IN_LIMIT_STREAM = 'sign-in-limit';

/** The maximum age of a sign-in with single sign-on, if `teams.yaml` sets none. */
export const DEFAULT_MAX_AGE_MS = 30 * DAY_MS;

/** The most groups that a user keeps from earlier sign-ins: twice what a claim can have. */
const UNCONFIRMED_MAX = 2_000;

export interface LastSignIn {
  readonly user: string;
  readonly signedInAtMs: number;
  readonly groups: readonly string[];
  /** Groups of earlier sign-ins that an incomplete claim neither confirmed nor ended. */
  readonly unconfirmed: readonly string[];
}

/**
 * Returns the user's record after a sign-in. Only a complete claim ends a membership: after an
 * incomplete one, the earlier groups that it lacks become unconfirmed.
 */
export function afterSignIn(
  before: LastSignIn | undefined,
  claim: Omit<LastSignIn, 'unconfirmed'>,
  isComplete: boolean,
): LastSignIn {
  if (isComplete || before === undefined) return { ...claim, unconfirmed: [] };
  const claimed = new Set(claim.groups);
  const earlier = [...before.groups, ...before.unconfirmed].filter((one) => !claimed.has(one));
  return { ...claim, unconfirmed: earlier.slice(0, UNCONFIRMED_MAX) };
}

/** A grace period: no covered user has to sign in again before `untilMs`. */
export interface Extension {
  readonly untilMs: number;
  /** Only users whose last sign-in was at or after this time are covered. 0 covers everyone. */
  readonly coversSinceMs: number;
}

/**
 * The state of the default maximum age. It has its own extension, so that an explicit value still
 * gets its first grace period.
 */
export interface SignInLimit extends Extension {
  /** When the default began to apply. Null while it does not. */
  readonly defaultSinceMs: number | null;
  /** No API key needs a sign-in before this time. */
  readonly keysUntilMs: number;
  /** Earlier sign-ins had expired when the default last ended, and get no time when it resumes. */
  readonly expiredBeforeMs: number;
}

export class SignIns {
  /** Undefined until a server has had single sign-on or a maximum age. */
  limit: SignInLimit | undefined;
  readonly byUser = new Map<string, LastSignIn>();
  /** Undefined until a maximum age has first been set. */
  extension: Extension | undefined;
  /** One copy of every name that a sign-in has claimed, which its records share. */
  private readonly names = new Map<string, string>();

  get groupNames(): string[] {
    return [...this.names.keys()];
  }

  has(group: string): boolean {
    return this.names.has(group);
  }

  /**
   * Returns when a user with these linked names must sign in again: `maxAgeMs` after their last
   * sign-in, or at the end of a grace period that covers them, if that is later. Infinity without a
   * maximum age.
   */
  dueAtMs(users: readonly string[], maxAgeMs: number | undefined): number {
    if (maxAgeMs === undefined || this.extension === undefined) return Infinity;
    const lastMs = this.latest(users)?.signedInAtMs;
    const regularDueMs = lastMs === undefined ? this.extension.coversSinceMs : lastMs + maxAgeMs;
    return extended(regularDueMs, lastMs ?? 0, this.extension);
  }

  get hasDefault(): boolean {
    return typeof this.limit?.defaultSinceMs === 'number';
  }

  /** Like `dueAtMs`, for the default. When it begins, each unexpired sign-in counts as new. */
  defaultDueAtMs(users: readonly string[]): number {
    if (this.limit === undefined || this.limit.defaultSinceMs === null) return Infinity;
    const { defaultSinceMs, expiredBeforeMs } = this.limit;
    const signedInAtMs = this.latest(users)?.signedInAtMs ?? 0;
    const lastMs =
      signedInAtMs < expiredBeforeMs ? signedInAtMs : Math.max(signedInAtMs, defaultSinceMs);
    return extended(lastMs + DEFAULT_MAX_AGE_MS, lastMs, this.limit);
  }

  latest(users: readonly string[]): LastSignIn | undefined {
    const all = users.flatMap((user) => this.byUser.get(user) ?? []);
    return all.sort((one, other) => other.signedInAtMs - one.signedInAtMs)[0];
  }

  apply({ body }: StoredRecord): void {
    const envelope = decodeEnvelope(body);
    if (envelope.type === 'extension') {
      const times = envelope.fields;
      const [untilMs, coversSinceMs] = times as [number, number];
      this.extension = { untilMs, coversSinceMs };
      return;
    }
    if (envelope.type === 'limit') {
      const times = envelope.fields as [number | null, number, number, number, number];
      const [defaultSinceMs, keysUntilMs, untilMs, coversSinceMs, expiredBeforeMs] = times;
      this.limit = { defaultSinceMs, keysUntilMs, untilMs, coversSinceMs, expiredBeforeMs };
      return;
    }
    if (envelope.type !== 'sign-in') {
      throw new StoreError('incompatible', 'The sign-ins stream contains an unknown record.');
    }
    const { fields } = envelope;
    const [user, signedInAtMs, groups, unconfirmed] = fields as [
      string,
      number,
      string[],
      string[],
    ];
    this.byUser.set(user, {
      user,
      signedInAtMs,
      groups: this.interned(groups),
      unconfirmed: this.interned(unconfirmed),
    });
  }

  private interned(groups: readonly string[]): string[] {
    return groups.map((name) => this.names.getOrInsert(name, name));
  }
}

function extended(dueMs: number, lastMs: number, { untilMs, coversSinceMs }: Extension): number {
  return lastMs >= coversSinceMs ? Math.max(untilMs, dueMs) : dueMs;
}

export function limitRecord(limit: SignInLimit): Append {
  const { defaultSinceMs, keysUntilMs, untilMs, coversSinceMs, expiredBeforeMs } = limit;
  const body = encodeFields('limit', {
    defaultSinceMs,
    keysUntilMs,
    untilMs,
    coversSinceMs,
    expiredBeforeMs,
  });
  return { stream: SIGN_IN_LIMIT_STREAM, key: 'limit', body };
}

export function signInRecord(last: LastSignIn): Append {
  const { user, signedInAtMs, groups, unconfirmed } = last;
  const body = encodeFields('sign-in', { user, signedInAtMs, groups, unconfirmed });
  return { stream: SIGN_INS_STREAM, key: `user/${user}`, body };
}

export function extensionRecord({ untilMs, coversSinceMs }: Extension): Append {
  const body = encodeFields('extension', { untilMs, coversSinceMs });
  return { stream: SIGN_INS_STREAM, key: 'extension', body };
}
