/**
 * The registered gateways in memory, and the records of the `gateways` stream that they are built
 * from. A gateway authenticates with a token, of which only the digest is stored. After a rotation,
 * the previous token works for an "overlap". A removal has its own key and is permanent: no record
 * of its gateway can undo it.
 */

import { httpProblems } from '#http/problems/problems.js';
import { isLiveSecret } from '#identity/rotation.js';
import { problemError } from '#runtime/problem.js';
import type { Followed } from '#runtime/streams/followed.js';
import { decodeEnvelope, encodeFields } from '#storage/envelope.js';
import type { Append, StoredRecord } from '#storage/store.js';
import { StoreError } from '#storage/store-error.js';
import { KILL_LIST_STREAM, KillListState } from '../../kill-list/views/state.js';

export const GATEWAYS_STREAM = 'gateways';

export interface Gateway {
  readonly id: string;
  readonly name: string;
  readonly createdAtMs: number;
  readonly rotatedAtMs: number | undefined;
  readonly digest: string;
  /** Digest of the previous token, valid until `previousUntilMs` on the storage clock. */
  readonly previousDigest: string | undefined;
  readonly previousUntilMs: number;
  /**
   * Who created the current token. Absent for an unnamed admin token, or if an earlier release
   * stored it.
   */
  readonly creator?: TokenCreator | undefined;
}

/** The user who created a token: see `creators.ts`. */
export interface TokenCreator {
  /** The user called with a named admin token, and not with a session. */
  readonly isTokenHolder?: true;
  /** The token replaced an unused one of the same user, which is still in its overlap. */
  readonly replacesUnused?: true;
  readonly user: string;
  readonly generation: number;
  /** When the creator's temporary admin role expires. The token must be used before then. */
  readonly useByMs: number | null;
  readonly status: 'unused' | 'used' | 'void';
}

export interface Removal {
  readonly id: string;
  readonly atMs: number;
  readonly by: string;
}

export type GatewaysRecord =
  | { readonly type: 'gateway'; readonly gateway: Gateway }
  | { readonly type: 'removal'; readonly removal: Removal };

/** Only `applyGatewaysRecord` changes this, except for the broadcast bookkeeping. */
export class GatewaysState {
  /** Excludes removed gateways. */
  readonly byId = new Map<string, Gateway>();
  /** The same gateways, by current and previous token digest. */
  readonly byDigest = new Map<string, Gateway>();
  readonly removals = new Map<string, Removal>();
  /**
   * The gateways actor compares acknowledgments with the kill list's version; the decisions actor
   * enforces the kills.
   */
  readonly kills: Followed<KillListState> = new KillListState();
  /** Digests of tokens that ended since the last broadcast. */
  pendingBroadcast: string[] = [];
  /** The end time of each token's overlap, by digest, until that end is broadcast. */
  readonly ending = new Map<string, number>();
  /** Whether the `live` broadcast was sent since the actor started. */
  isAnnounced = false;

  /** Applies a record for another module, which does not broadcast. */
  follow(stored: StoredRecord): void {
    applyGatewaysRecord(this, stored);
    // Only the gateways actor drains these, so they would grow without bound here.
    this.pendingBroadcast = [];
    this.ending.clear();
  }
}

export function applyGatewaysRecord(state: GatewaysState, stored: StoredRecord): void {
  if (stored.stream === KILL_LIST_STREAM) {
    state.kills.follow(stored);
    return;
  }
  const record = decodeRecord(stored.body);
  if (record.type === 'removal') {
    const { removal } = record;
    state.removals.getOrInsert(removal.id, removal);
    replace(state, removal.id, undefined);
  } else if (!state.removals.has(record.gateway.id)) {
    replace(state, record.gateway.id, record.gateway);
  }
}

/**
 * Replaces or removes a gateway. Each token that it thereby loses is queued for a broadcast, which
 * makes the HTTP threads close that token’s connections.
 */
function replace(state: GatewaysState, id: string, gateway: Gateway | undefined): void {
  const before = state.byId.get(id);
  for (const digest of before ? digestsOf(before) : []) {
    state.byDigest.delete(digest);
    const wasBroadcast = digest === before?.previousDigest && !state.ending.has(digest);
    state.ending.delete(digest);
    if (!wasBroadcast && !(gateway && digestsOf(gateway).includes(digest)))
      state.pendingBroadcast.push(digest);
  }
  if (!gateway) {
    state.byId.delete(id);
    return;
  }
  state.byId.set(id, gateway);
  for (const digest of digestsOf(gateway)) state.byDigest.set(digest, gateway);
  if (gateway.previousDigest !== undefined) {
    state.ending.set(gateway.previousDigest, gateway.previousUntilMs);
  }
}

function digestsOf({ digest, previousDigest }: Gateway): readonly string[] {
  return previousDigest === undefined ? [digest] : [digest, previousDigest];
}

/** Throws `token_unknown` unless the digest is that of a valid token of this gateway. */
export function requireLiveGateway(
  state: Followed<GatewaysState>,
  id: string,
  digest: string,
  storeTimeMs: number,
): void {
  const gateway = state.byDigest.get(digest);
  if (gateway?.id === id && isLiveSecret(gateway, digest, storeTimeMs)) return;
  throw problemError(httpProblems.token_unknown);
}

export function toGatewayAppend(record: GatewaysRecord): Append {
  const [key, fields] = layout(record);
  const body = encodeFields(record.type, fields);
  return { stream: GATEWAYS_STREAM, key, body };
}

/** The record's key and fields. The field order must match `decodeRecord`. */
function layout(record: GatewaysRecord): [key: string, fields: Record<string, unknown>] {
  if (record.type === 'removal') {
    const { id, atMs, by } = record.removal;
    return [`removed/${id}`, { id, atMs, by }];
  }
  const { id, name, createdAtMs, digest, previousUntilMs } = record.gateway;
  const { rotatedAtMs = null, previousDigest = null, creator } = record.gateway;
  return [
    `gateway/${id}`,
    {
      id,
      name,
      createdAtMs,
      rotatedAtMs,
      digest,
      previousDigest,
      previousUntilMs,
      ...(creator && { creator }),
    },
  ];
}

function decodeRecord(body: string): GatewaysRecord {
  const { type, fields } = decodeEnvelope(body);
  if (type !== 'gateway' && type !== 'removal') {
    throw new StoreError(
      'incompatible',
      'The gateways stream contains a record of an unknown type.',
    );
  }
  if (type === 'removal') {
    const [id, atMs, by] = fields as [string, number, string];
    return { type, removal: { id, atMs, by } };
  }
  return { type: 'gateway', gateway: gatewayOf(fields) };
}

function gatewayOf(fields: readonly unknown[]): Gateway {
  const [id, name, createdAtMs, rotatedAtMs, digest, previousDigest, previousUntilMs] = fields as [
    string,
    string,
    number,
    number | null,
    string,
    string | null,
    number,
  ];
  if (typeof id !== 'string' || typeof digest !== 'string') {
    throw new StoreError('incompatible', 'A gateway record has an unknown format.');
  }
  return {
    id,
    name,
    createdAtMs,
    rotatedAtMs: rotatedAtMs ?? undefined,
    digest,
    previousDigest: previousDigest ?? undefined,
    previousUntilMs,
    creator: fields[7] as TokenCreator | undefined,
  };
}
