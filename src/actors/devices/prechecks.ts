/**
 * Rejects invalid device enrollments and credential rotations with a cheap read, before they become
 * writes. Guessing tokens then cannot hold the lock that real changes need. The write checks
 * everything again, and its result is the one that counts.
 */
import { isLiveSecret } from '#identity/rotation.js';
import type { Failure } from '#runtime/failure.js';
import { fromJson } from '#runtime/json.js';
import { problemFailure } from '#runtime/problem.js';
import type { KeyValue } from '#storage/store.js';
import { RowReader } from '#storage/writes/row-reader.js';
import type { Enroll, MayRotate } from './contract.js';
import { enrollmentTokenKvKey, isTokenLive, type TokenRow } from './decide.js';
import { type IssuedToken, isTokenEnded, isTokenSuspended, revocationOf } from './generations.js';
import { deviceProblems } from './problems.js';
import type { DevicesState } from './views/state.js';

const TOKEN_INVALID = problemFailure(deviceProblems.enrollment_token_invalid);
const TOKEN_SUSPENDED = problemFailure(deviceProblems.enrollment_token_suspended);

/** Whether the calling device may rotate the device `id`. `nowMs` is the storage clock. */
export function mayRotate(
  state: DevicesState,
  { credentialDigest, id }: MayRotate,
  nowMs: number,
): true | Failure {
  const device = state.byDigest.get(credentialDigest);
  if (device === undefined || !isLiveSecret(device, credentialDigest, nowMs)) {
    return problemFailure(deviceProblems.device_unknown);
  }
  if (revocationOf(state, device)) return problemFailure(deviceProblems.device_revoked);
  return device.id === id ? true : problemFailure(deviceProblems.not_own_device);
}

/** Reads enrollment token rows without a lock. */
export class TokenRows {
  private readonly rows: RowReader;

  constructor(kv: KeyValue) {
    this.rows = new RowReader(kv);
  }

  /** Whether this token can be used to enroll. Rejects if the storage read fails. */
  async mayEnroll(state: DevicesState, input: Enroll, nowMs: number): Promise<true | Failure> {
    const entry = await this.rows.get(enrollmentTokenKvKey(input.tokenDigest));
    if (entry === undefined) return TOKEN_INVALID;
    const row = fromJson(entry.value) as TokenRow;
    const validator = {
      nowMs,
      voidedUpToMs: (user: string) => state.voids.get(user) ?? 0,
      isTokenEnded: (token: IssuedToken) => isTokenEnded(state, token),
    };
    const { spent, user } = row;
    const by = spent === undefined ? 'expired or void' : `spent by ${spent.deviceId}`;
    const rejection = { ...TOKEN_INVALID, about: `a token of ${user}, ${by}` };
    if (!isTokenLive(validator, row)) return rejection;
    if (isTokenSuspended(state, row, nowMs)) {
      return { ...TOKEN_SUSPENDED, about: `a token of ${user}` };
    }
    // A used token passes only for what may be a retry: with an idempotency key, or the same device
    // key.
    if (spent === undefined || input.idempotency !== undefined) return true;
    const isSameKey = spent.deviceKey !== undefined && spent.deviceKey === input.deviceKey;
    return isSameKey ? true : rejection;
  }
}
