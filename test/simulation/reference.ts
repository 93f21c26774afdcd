/**
 * The reference model of a device's lifecycle as guaranteed to clients: token, enrollment,
 * credentials and revocation. It is sequential and shares no code with the actors. Where the
 * storage clock decides, it allows every outcome that the clock could have produced.
 */
import type { DeviceInfo } from '#actors/devices/contract.js';
import type { AnswerValue, ClientRequest, KillSubject } from './forward-auth.js';
import { UNSTORABLE } from './simulated-store.js';
import type { Moment } from './store-time.js';

/** A time on the storage clock that is known only within a range. */
export interface Span {
  readonly lowMs: number;
  readonly highMs: number;
}

interface TokenFacts {
  /** The currently valid token. Replaying the call that issued it replaces it. */
  readonly text: string;
  readonly expires: Span;
  readonly isVoid: boolean;
  readonly spent: boolean;
  readonly spentKey?: string;
  /** The idempotent call that minted it. */
  readonly mintedBy?: string;
}

interface DeviceFacts {
  /** Absent until a response reveals it. */
  readonly id?: string;
  readonly name: string;
  readonly current: string;
  readonly previous?: string;
  readonly previousUntil: Span;
  readonly unconfirmed: boolean;
  readonly enrolledAtMs?: number;
  readonly revoked?: { readonly reason: string; readonly atMs?: number };
}

interface StoredCall {
  readonly body: string;
  readonly superseded?: boolean;
  readonly credential?: string;
}

/** The stored state of one lifecycle. */
export interface LifeState {
  readonly token?: TokenFacts;
  readonly device?: DeviceFacts;
  /** By kind and id. */
  readonly kills: Readonly<Record<string, { readonly expires?: Span }>>;
  /** The kills since the last backup, also lifted ones, because a replica may have missed that. */
  readonly unsavedKills?: LifeState['kills'];
  /** Kills that a restore lost. A replica that knew one may repeat it, until it is lifted. */
  readonly lostKills?: LifeState['kills'];
  /** Idempotent calls, by kind and key. */
  readonly calls: Readonly<Record<string, StoredCall>>;
  readonly saved?: LifeState;
}

/** A possible result of a call. `rejectedWith` is its error code, absent if the call succeeds. */
export interface Outcome {
  readonly state: LifeState;
  readonly rejectedWith?: string;
}

export const NO_LIFE: LifeState = { kills: {}, calls: {} };

/** A call's inputs other than the state. */
export interface Circumstances {
  readonly moment: Moment;
  readonly user: string;
  /** The secret in the response, or a placeholder if the response was lost. */
  readonly secret: string;
}

const mayHaveExpired = (until: Span, { highestMs }: Moment): boolean => highestMs >= until.lowMs;
const mayBeValid = (until: Span, { lowMs }: Moment): boolean => lowMs < until.highMs;
const mayApply = ({ expires }: LifeState['kills'][string], moment: Moment): boolean =>
  !expires || mayBeValid(expires, moment);
const mustApply = ({ expires }: LifeState['kills'][string], moment: Moment): boolean =>
  !expires || !mayHaveExpired(expires, moment);
const after = ({ lowMs, highMs }: Moment, seconds: number): Span => ({
  lowMs: lowMs + seconds * 1000,
  highMs: highMs + seconds * 1000,
});

/** All possible results of a call. */
export function outcomesOf(state: LifeState, request: ClientRequest, at: Circumstances): Outcome[] {
  const before = storedCallOf(state, request);
  if (before === 'mismatch' && request.kind !== 'rotate') {
    return [{ state, rejectedWith: 'idempotency_mismatch' }];
  }
  const known = before === 'mismatch' ? undefined : before;
  switch (request.kind) {
    case 'mint':
      return mint(state, request, known, at);
    case 'void':
      if (request.user.includes(UNSTORABLE)) return [{ state, rejectedWith: 'internal_error' }];
      return [{ state: known ? state : storeCall(voided(state), request) }];
    case 'enroll':
      return enroll(state, request, known, at);
    case 'authenticate':
      return authenticate(state, request.credential, at);
    case 'rotate':
      return rotate(state, request, before, at);
    case 'revoke':
      return revoke(state, request, known);
    case 'get':
      return withDevice(state, request.id, () => [{ state }]);
    case 'kill':
      return kill(state, request, known, at);
    case 'lift':
      return [{ state: known ? state : storeCall(lifted(state, request.target), request) }];
    case 'list':
    case 'killList':
    case 'fail':
    case 'exchange':
    case 'useToken':
    case 'revokeToken':
      return [{ state }];
  }
}

function mint(
  state: LifeState,
  request: ClientRequest & { kind: 'mint' },
  before: StoredCall | undefined,
  { moment, secret }: Circumstances,
): Outcome[] {
  if (!before) {
    const expires = after(moment, request.ttlSeconds);
    const name = callName(request);
    const mintedBy = name === undefined ? {} : { mintedBy: name };
    const token = { text: secret, expires, isVoid: false, spent: false, ...mintedBy };
    return [{ state: storeCall({ ...state, token }, request) }];
  }
  const { token } = state;
  const outcomes: Outcome[] = [];
  const isGone = !token || token.isVoid || before.superseded === true;
  if (isGone || mayHaveExpired(token.expires, moment)) {
    outcomes.push({ state, rejectedWith: 'replay_superseded' });
  }
  if (!isGone && mayBeValid(token.expires, moment)) {
    outcomes.push({ state: { ...state, token: { ...token, text: secret } } });
  }
  return outcomes;
}

function voided(state: LifeState): LifeState {
  return state.token ? { ...state, token: { ...state.token, isVoid: true } } : state;
}

function enroll(
  state: LifeState,
  request: ClientRequest & { kind: 'enroll' },
  before: StoredCall | undefined,
  { moment, secret, user }: Circumstances,
): Outcome[] {
  const { token, device } = state;
  const invalid = { state, rejectedWith: 'enrollment_token_invalid' };
  if (!token || token.text !== request.token || token.isVoid) return [invalid];
  const outcomes: Outcome[] = mayHaveExpired(token.expires, moment) ? [invalid] : [];
  if (!mayBeValid(token.expires, moment)) return outcomes;
  const name = killName({ kind: 'user', id: user });
  const kill = state.kills[name];
  if ([kill, state.lostKills?.[name]].some((one) => one && mayApply(one, moment))) {
    outcomes.push({ state, rejectedWith: 'enrollment_token_suspended' });
  }
  if (kill && mustApply(kill, moment)) return outcomes;
  if (token.spent) {
    const sameKey = token.spentKey !== undefined && token.spentKey === request.deviceKey;
    const again = (sameKey || before !== undefined) && device?.unconfirmed && !device.revoked;
    if (!again) return [...outcomes, invalid];
    const renewed = { ...state, device: { ...device, current: secret } };
    return [...outcomes, { state: storeCall(renewed, request, { credential: secret }) }];
  }
  if (request.name.includes(UNSTORABLE))
    return [...outcomes, { state, rejectedWith: 'internal_error' }];
  const made: LifeState = {
    ...state,
    token: {
      ...token,
      spent: true,
      ...(request.deviceKey === undefined ? {} : { spentKey: request.deviceKey }),
    },
    device: {
      name: request.name,
      current: secret,
      previousUntil: { lowMs: 0, highMs: 0 },
      unconfirmed: request.deviceKey !== undefined || request.key !== undefined,
    },
  };
  const minted = token.mintedBy === undefined ? made : supersede(made, token.mintedBy);
  return [...outcomes, { state: storeCall(minted, request, { credential: secret }) }];
}

/**
 * The results of a call that identifies the device by ID. After a restore, the token may have
 * enrolled a different device. Both cases are possible until a response reveals its ID.
 */
function withDevice(
  state: LifeState,
  id: string,
  decide: (device: DeviceFacts) => Outcome[],
): Outcome[] {
  const { device } = state;
  const missing = { state, rejectedWith: 'device_not_found' };
  if (device === undefined || (device.id ?? id) !== id) return [missing];
  return device.id === undefined ? [...decide(device), missing] : decide(device);
}

/** Whether a credential may be considered valid, and whether it may be considered invalid. */
function credentialValidity(
  device: DeviceFacts | undefined,
  credential: string,
  moment: Moment,
): { live: boolean; dead: boolean } {
  if (!device) return { live: false, dead: true };
  if (device.current === credential) return { live: true, dead: false };
  if (device.previous !== credential) return { live: false, dead: true };
  return {
    live: mayBeValid(device.previousUntil, moment),
    dead: mayHaveExpired(device.previousUntil, moment),
  };
}

function authenticate(state: LifeState, credential: string, at: Circumstances): Outcome[] {
  const { device } = state;
  const { live, dead } = credentialValidity(device, credential, at.moment);
  const outcomes: Outcome[] = dead ? [{ state, rejectedWith: 'device_unknown' }] : [];
  if (!live || !device) return outcomes;
  if (device.revoked) return [...outcomes, { state, rejectedWith: 'device_revoked' }];
  const applies = ([name]: [string, unknown]): boolean =>
    name === `user/${at.user}` || name === `device/${device.id ?? name.slice(7)}`;
  const kills = Object.entries(state.kills).filter(applies);
  const possible = [...kills, ...Object.entries(state.lostKills ?? {}).filter(applies)];
  if (possible.some(([, one]) => mayApply(one, at.moment))) {
    outcomes.push({ state, rejectedWith: 'device_killed' });
  }
  const surely = device.id === undefined ? [] : kills;
  if (surely.some(([, one]) => mustApply(one, at.moment))) return outcomes;
  const used = device.unconfirmed ? { ...state, device: { ...device, unconfirmed: false } } : state;
  return [...outcomes, { state: used }];
}

function rotate(
  state: LifeState,
  request: ClientRequest & { kind: 'rotate' },
  before: StoredCall | 'mismatch' | undefined,
  at: Circumstances,
): Outcome[] {
  const { device } = state;
  const own = request.credential;
  if (own === undefined) {
    return withDevice(state, request.id, (found) =>
      rotateDevice(state, found, request, before, at),
    );
  }
  const { live, dead } = credentialValidity(device, own, at.moment);
  const outcomes: Outcome[] = dead ? [{ state, rejectedWith: 'device_unknown' }] : [];
  if (!live || !device) return outcomes;
  if (device.id !== request.id && !device.revoked) {
    outcomes.push({ state, rejectedWith: 'not_own_device' });
  }
  if ((device.id ?? request.id) !== request.id && !device.revoked) return outcomes;
  return [...outcomes, ...rotateDevice(state, device, request, before, at)];
}

function rotateDevice(
  state: LifeState,
  device: DeviceFacts,
  request: ClientRequest & { kind: 'rotate' },
  before: StoredCall | 'mismatch' | undefined,
  { moment, secret }: Circumstances,
): Outcome[] {
  const own = request.credential;
  if (device.revoked) return [{ state, rejectedWith: 'device_revoked' }];
  if (before === 'mismatch') return [{ state, rejectedWith: 'idempotency_mismatch' }];
  if (before && before.credential !== device.current) {
    return [{ state, rejectedWith: 'replay_superseded' }];
  }
  if (!before && own !== undefined && own !== device.current) {
    return [{ state, rejectedWith: 'rotation_refused' }];
  }
  const { previous: _, ...rest } = device;
  const renewed = { ...rest, current: secret, unconfirmed: false };
  const replaced: DeviceFacts = before
    ? { ...device, ...renewed }
    : request.overlapSeconds === 0
      ? { ...renewed, previousUntil: { lowMs: 0, highMs: 0 } }
      : {
          ...renewed,
          previous: device.current,
          previousUntil: after(moment, request.overlapSeconds),
        };
  const next = storeCall({ ...state, device: replaced }, request, { credential: secret });
  return [{ state: next }];
}

function revoke(
  state: LifeState,
  request: ClientRequest & { kind: 'revoke' },
  before: StoredCall | undefined,
): Outcome[] {
  if (before) return [{ state }];
  return withDevice(state, request.id, (device) => {
    const revoked = device.revoked ?? { reason: request.reason };
    return [{ state: storeCall({ ...state, device: { ...device, revoked } }, request) }];
  });
}

function kill(
  state: LifeState,
  request: ClientRequest & { kind: 'kill' },
  before: StoredCall | undefined,
  { moment }: Circumstances,
): Outcome[] {
  if (before) return [{ state }];
  const { expiresAtMs, target } = request;
  if (expiresAtMs === undefined) {
    return [{ state: storeCall(killed(state, target, {}), request) }];
  }
  const expires = { lowMs: expiresAtMs, highMs: expiresAtMs };
  const outcomes: Outcome[] = mayHaveExpired(expires, moment)
    ? [{ state, rejectedWith: 'kill_already_expired' }]
    : [];
  if (!mayBeValid(expires, moment)) return outcomes;
  return [...outcomes, { state: storeCall(killed(state, target, { expires }), request) }];
}

function killed(state: LifeState, target: KillSubject, entry: { expires?: Span }): LifeState {
  const added = { [killName(target)]: entry };
  const unsaved = state.saved && { unsavedKills: { ...state.unsavedKills, ...added } };
  return { ...state, kills: { ...state.kills, ...added }, ...unsaved };
}

function lifted(state: LifeState, target: KillSubject): LifeState {
  const others = (kills: LifeState['kills']) =>
    Object.fromEntries(Object.entries(kills).filter(([name]) => name !== killName(target)));
  const lost = state.lostKills && { lostKills: others(state.lostKills) };
  return { ...state, kills: others(state.kills), ...lost };
}

function killName({ kind, id }: KillSubject): string {
  return `${kind}/${id}`;
}

function callName(request: ClientRequest): string | undefined {
  if (!('key' in request) || request.key === undefined) return undefined;
  return request.kind === 'enroll'
    ? `enroll ${request.token} ${request.key}`
    : `${request.kind} ${request.key}`;
}

/** The part of a request that must match when an idempotency key is reused. */
function bodyOf(request: ClientRequest): string {
  const { kind: _, ...body } = request;
  return JSON.stringify('credential' in body ? { ...body, credential: '' } : body);
}

function storedCallOf(
  state: LifeState,
  request: ClientRequest,
): StoredCall | 'mismatch' | undefined {
  const name = callName(request);
  const found = name === undefined ? undefined : state.calls[name];
  return found && found.body !== bodyOf(request) ? 'mismatch' : found;
}

function storeCall(
  state: LifeState,
  request: ClientRequest,
  more: Partial<StoredCall> = {},
): LifeState {
  const name = callName(request);
  if (name === undefined) return state;
  return { ...state, calls: { ...state.calls, [name]: { body: bodyOf(request), ...more } } };
}

function supersede(state: LifeState, name: string): LifeState {
  const call = state.calls[name];
  if (!call) return state;
  return { ...state, calls: { ...state.calls, [name]: { ...call, superseded: true } } };
}

/**
 * Refines the state with a response: unknown facts are filled in, and known facts must match.
 * Returns undefined if the response is inconsistent.
 */
export function learn(
  state: LifeState,
  request: ClientRequest,
  value: AnswerValue,
  user: string,
): LifeState | undefined {
  switch (request.kind) {
    case 'mint':
      return learnExpiry(state, value.expiresAtMs);
    case 'enroll':
    case 'revoke':
    case 'get':
      return value.device && learnView(state, value.device, user, request.kind === 'enroll');
    case 'authenticate': {
      const { id, user: allowed } = value.allowed ?? { id: '', user: '' };
      if (allowed !== user || !state.device) return undefined;
      if (state.device.id !== undefined && state.device.id !== id) return undefined;
      return state.device.id === id ? state : { ...state, device: { ...state.device, id } };
    }
    default:
      return state;
  }
}

function learnExpiry(state: LifeState, expiresAtMs = 0): LifeState | undefined {
  const { token } = state;
  if (!token || expiresAtMs < token.expires.lowMs || expiresAtMs > token.expires.highMs) {
    return undefined;
  }
  const expires = { lowMs: expiresAtMs, highMs: expiresAtMs };
  return { ...state, token: { ...token, expires } };
}

/** Refines the state with a device view. An enrollment response never shows a revocation. */
export function learnView(
  state: LifeState,
  view: DeviceInfo,
  user: string,
  enrolling = false,
): LifeState | undefined {
  const { device } = state;
  if (!device || view.user !== user || view.name !== device.name) return undefined;
  if ((device.id ?? view.id) !== view.id) return undefined;
  if ((device.enrolledAtMs ?? view.enrolledAtMs) !== view.enrolledAtMs) return undefined;
  const known = { ...device, id: view.id, enrolledAtMs: view.enrolledAtMs };
  if (enrolling) return { ...state, device: known };
  const { revoked } = device;
  if (!revoked) return view.revokedAtMs === undefined ? { ...state, device: known } : undefined;
  const { revokedAtMs: atMs, revokedReason: reason } = view;
  if (atMs === undefined || reason !== revoked.reason) return undefined;
  if ((revoked.atMs ?? atMs) !== atMs) return undefined;
  return { ...state, device: { ...known, revoked: { reason, atMs } } };
}

/** Applies a backup, or a restore of the latest backup. */
export function applyBackupEvent(state: LifeState, kind: 'backup' | 'restore'): LifeState {
  if (kind === 'backup') {
    const { saved: _, unsavedKills: __, ...now } = state;
    return { ...now, saved: now };
  }
  const { saved } = state;
  if (saved === undefined) return state;
  const lostKills = { ...saved.lostKills, ...state.lostKills, ...state.unsavedKills };
  return { ...saved, saved, lostKills };
}
