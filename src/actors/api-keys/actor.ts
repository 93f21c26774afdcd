/**
 * The API keys actor.
 *
 * Owns the `api-keys` stream, which has only digests, and replays it after a crash. Admissions are
 * the only place that accepts a key. Bounds: `KEYS_MAX` keys, and `USER_KEYS_MAX` for each user.
 */

import { digestOf, mintSecret } from '#identity/secrets.js';
import type { ActorContext, ActorDefinition } from '#runtime/actors/actor.js';
import { problemError, problemFailure } from '#runtime/problem.js';
import { type Random, uuidV7 } from '#runtime/random.js';
import { DAY_MS } from '#runtime/time/units.js';
import { eventTime } from '#storage/writes/audit-event-kinds.js';
import { superseded } from '#storage/writes/idempotency.js';
import { type Reads, type StreamEnvironment, streamActor } from '#storage/writes/stream.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import { directoryProblems } from '../directory/problems.js';
import { directoryView, userIn } from '../directory/views/state.js';
import { isDeprovisioned, wasDeprovisionedSince } from '../directory/views/user-block.js';
import { type ApiKey, apiKeys, type CreateKey, type RevokeKey } from './contract.js';
import { apiKeyProblems } from './problems.js';
import {
  API_KEYS_STREAM,
  ApiKeysState,
  applyKeyRecord,
  keyRecord,
  type StoredKey,
} from './state.js';

/** Creating and listing scan the keys, which takes milliseconds at this size. */
const KEYS_MAX = 100_000;
const USER_KEYS_MAX = 100;
/** An expired key stays listed, so that its user can see why calls fail. */
const EXPIRED_KEPT_MS = 30 * DAY_MS;
/** Enough to replace a key after a vacation. */
const EXPIRY_NOTICE_MS = 14 * DAY_MS;
/** The usage of each is looked up, as for one page of the list. */
const EXPIRING_MAX = 500;

interface Draft {
  readonly state: ApiKeysState;
  readonly unit: OpenUnitOfWork;
  readonly random: Random;
  /** This batch's keys, by slot. */
  readonly changed: Map<number, StoredKey>;
}

export function apiKeysActor(
  environment: StreamEnvironment & { readonly random: Random },
): ActorDefinition {
  const { random } = environment;
  return streamActor(apiKeys, environment, ({ clock }: ActorContext) => ({
    follows: [API_KEYS_STREAM],
    shares: [directoryView],
    emptyState: (views) => new ApiKeysState(views),
    apply: applyKeyRecord,
    reads: {
      ...READS,
      userNames: ({ userIndex, countByUser }, page) =>
        userIndex.find(page, clock, (user) => countByUser.get(user) !== 0),
    },
    draft: (state: ApiKeysState, unit: OpenUnitOfWork): Draft => ({
      state,
      unit,
      random,
      changed: new Map(),
    }),
    writes: { create, revoke },
    inspect: (state) => ({ keys: state.byId.size }),
  }));
}

function mentions({ name, user, id }: ApiKey, part: string): boolean {
  return [name, user, id].some((text) => text.toLowerCase().includes(part));
}

const READS: Omit<Reads<typeof apiKeys, ApiKeysState>, 'userNames'> = {
  authenticate: (state, { digest, allowsExpired }, { storeTimeMs }) => {
    const key = state.byDigest.get(digest);
    if (key === undefined) return problemFailure(apiKeyProblems.api_key_unknown);
    const hasExpired = !allowsExpired && storeTimeMs >= key.expiresAtMs;
    return hasExpired ? problemFailure(apiKeyProblems.api_key_expired) : key;
  },
  list: (state, { user, search, after, limit }, { storeTimeMs }) =>
    [...state.byId.values()]
      .filter((key) => (user ?? key.user) === key.user && key.id > after)
      .filter((key) => search === undefined || mentions(key, search.toLowerCase()))
      .filter((key) => isListed(state, key, storeTimeMs))
      .sort((one, other) => (one.id < other.id ? -1 : 1))
      .slice(0, limit),
  names: (state, ids) =>
    ids.flatMap((id) => state.byId.get(id) ?? []).map(({ id, name }) => [id, name] as const),
  createdBy: (state, creator, { storeTimeMs }) =>
    [...state.byId.values()]
      .filter((key) => isCreatedBy(key, creator) && isWorking(state, key, storeTimeMs))
      .map(({ id, name, user }) => ({ kind: 'api-key', id, name, user })),
  unprovisioned: (state, _none, { storeTimeMs }) => {
    const users = [...state.byId.values()]
      .filter((key) => isWorking(state, key, storeTimeMs))
      .map(({ user }) => user);
    return [...new Set(users)].filter((user) => !state.directory.named.get(user)?.isProvisioned);
  },
  endedOf: (state, user) => {
    const { generation, endedAtMs } = userIn(state.directory, user);
    return [...state.byId.values()]
      .filter((key) => key.user === user && key.generation === generation - 1)
      .filter((key) => endedAtMs < key.expiresAtMs)
      .map(({ id, name }) => ({ id, name }));
  },
  heldBy: (state, user, { storeTimeMs }) =>
    [...state.byId.values()]
      .filter((key) => key.user === user && isWorking(state, key, storeTimeMs))
      .map(({ id, name }) => ({ id, name })),
  expiring: (state, { of }, { storeTimeMs }) =>
    [...state.byId.values()]
      .filter(({ expiresAtMs }) => expiresAtMs - storeTimeMs <= EXPIRY_NOTICE_MS)
      .filter(({ expiresAtMs, createdAtMs }) => expiresAtMs - createdAtMs > EXPIRY_NOTICE_MS)
      .filter((key) => of === undefined || key.user === of || isCreatedBy(key, of))
      .filter((key) => isWorking(state, key, storeTimeMs))
      .sort((one, other) => one.expiresAtMs - other.expiresAtMs)
      .slice(0, EXPIRING_MAX),
};

function isCreatedBy({ creatorType, createdBy }: StoredKey, user: string): boolean {
  return creatorType === 'user' && createdBy === user;
}

function isWorking(state: ApiKeysState, key: StoredKey, nowMs: number): boolean {
  return nowMs < key.expiresAtMs && isListed(state, key, nowMs);
}

/** A key that is not listed can never work again, and its slot may be reused. */
function isListed({ directory }: ApiKeysState, key: StoredKey, nowMs: number): boolean {
  const isEnded = key.isRevoked || wasDeprovisionedSince(directory.get(key.user), key.generation);
  return !isEnded && nowMs < key.expiresAtMs + EXPIRED_KEPT_MS;
}

function create(draft: Draft, input: CreateKey) {
  const { state, unit, random } = draft;
  const before = unit.values.answered<Pick<StoredKey, 'id'>>(input.idempotency);
  if (isDeprovisioned(state.directory.get(input.user)))
    throw problemError(directoryProblems.user_inactive);
  // The first response was lost, and only a digest is stored, so the key gets a new secret.
  const created = before === undefined ? newKey(draft, input) : find(draft, before.id);
  if (created === undefined) throw superseded();
  const { id, user, audiences, postureExempt, expiresAtMs } = created;
  const facts = { audiences: [...audiences], postureExempt, expiresAt: eventTime(expiresAtMs) };
  const data = { key: id, user, name: input.name, ...facts };
  unit.evidence.record({ kind: 'api-key.created', by: input.by, data });
  const key = mintSecret('key', random);
  const name = unit.evidence.mask('name', input.name);
  put(draft, { ...created, name, digest: digestOf(key) });
  unit.values.storeResponse(input.idempotency, { id });
  return { ...created, name, key };
}

function newKey(draft: Draft, input: CreateKey): Omit<StoredKey, 'digest'> {
  const { state, changed, random } = draft;
  const { nowMs } = draft.unit;
  const { user, name, audiences, postureExempt, by } = input;
  let slot = 0;
  let own = 0;
  for (let at = 1; at < state.nextSlot || changed.has(at) || slot === 0; at += 1) {
    const key = changed.get(at) ?? state.bySlot.get(at);
    if (key === undefined || !isListed(state, key, nowMs)) slot ||= at;
    else if (key.user === user) own += 1;
  }
  if (own >= USER_KEYS_MAX || slot > KEYS_MAX)
    throw problemError(apiKeyProblems.api_key_limit_reached);
  return {
    slot,
    id: `key_${uuidV7(random, nowMs)}`,
    user,
    name,
    audiences,
    postureExempt,
    createdBy: by.id,
    creatorType: by.type,
    createdAtMs: nowMs,
    isRevoked: false,
    expiresAtMs: nowMs + input.ttlSeconds * 1000,
    generation: userIn(state.directory, user).generation,
  };
}

function revoke(draft: Draft, { id, ofUser, by }: RevokeKey): ApiKey {
  const key = find(draft, id);
  if (key === undefined || (ofUser ?? key.user) !== key.user) {
    throw problemError(apiKeyProblems.api_key_not_found);
  }
  const { slot, digest, ...revoked } = key;
  const data = { key: id, user: key.user, name: key.name };
  draft.unit.evidence.record({ kind: 'api-key.revoked', by, data });
  put(draft, { ...key, isRevoked: true });
  return revoked;
}

function find({ state, changed, unit }: Draft, id: string): StoredKey | undefined {
  const { slot = 0 } =
    state.byId.get(id) ?? [...changed.values()].find((one) => one.id === id) ?? {};
  const key = changed.get(slot) ?? state.bySlot.get(slot);
  return key?.id === id && isListed(state, key, unit.nowMs) ? key : undefined;
}

function put({ changed, unit }: Draft, key: StoredKey): void {
  changed.set(key.slot, key);
  unit.append(keyRecord(key, unit.format));
}
