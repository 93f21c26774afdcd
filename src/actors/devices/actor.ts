/**
 * The devices actor decides whether a laptop or machine may call Halos. It enrolls devices, checks
 * their credentials for every request, and rotates or revokes them.
 *
 * Owns the `devices` stream (devices, revocations, voids), the KV rows of enrollment tokens, of
 * sign-in requests and of its idempotent calls, and last-seen times. Follows the kill list and the
 * user directory, which ends everything issued to a deprovisioned user (`generations.ts`). Calls:
 * `contract.ts`. Logic: `decide.ts`, and `sign-ins/` for coding agents that sign in by themselves.
 *
 * After a crash the view is replayed. No write is lost, because none is acknowledged before its
 * commit; last-seen times since the last flush (at most `LAST_SEEN_FLUSH_MS`) are lost.
 *
 * Bounds: the runtime's queues and batches (`ACTOR_BOUNDS`), one pending last-seen time per device,
 * and the page size that the HTTP layer enforces.
 */

import { httpProblems } from '#http/problems/problems.js';
import { type ForgetCredentials, stillAllowed } from '#identity/auth-cache.js';
import { bindingsView } from '#identity/bindings/shared-views.js';
import { type ActorDefinition, Escalate } from '#runtime/actors/actor.js';
import type { WriteOf } from '#runtime/actors/contract.js';
import { type Failure, isFailure } from '#runtime/failure.js';
import { problemError, problemFailure } from '#runtime/problem.js';
import type { Random } from '#runtime/random.js';
import type { ReadContext } from '#runtime/streams/stream-behavior.js';
import type { Clock } from '#runtime/time/clock.js';
import type { AcceptedSettings } from '#storage/writes/accepted-settings.js';
import type { Reads, StorageEnvironment, StreamParts } from '#storage/writes/actor-parts.js';
import { streamActor } from '#storage/writes/actors.js';
import type { StorageTypes, Views } from '#storage/writes/storage-types.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import { type SignInViews, signInDueAtMs } from '../directory/sign-in-due.js';
import { directoryView, userIn } from '../directory/views/state.js';
import { groupsView } from '../directory/views/user-groups.js';
import { KILL_LIST_STREAM } from '../kill-list/views/state.js';
import { listByLastSeen } from './by-last-seen.js';
import {
  type ConfirmFirstUse,
  type DeviceInfo,
  type DevicePage,
  devices,
  type ListDevices,
  packAllowed,
} from './contract.js';
import { checkCredential, killTargetsOf } from './credential-check.js';
import { decideDevices, enrollmentTokenKvKey, infoOf } from './decide.js';
import { DevicesDraft } from './draft.js';
import { DeviceFinder, standingOf } from './finder.js';
import {
  countEnded,
  createdDevices,
  hasUnsettled,
  revocationOf,
  unprovisionedUsers,
} from './generations.js';
import { LastSeenTracker } from './last-seen-tracker.js';
import { mayRotate, TokenRows } from './prechecks.js';
import { deviceProblems } from './problems.js';
import { selfEnrollmentOf } from './self-enrollment.js';
import { portalFile } from './settings.js';
import { decideSignIns, signInKvKeys } from './sign-ins/decide.js';
import { type SignInReads, signInReads } from './sign-ins/reads.js';
import {
  applyRecord,
  DEVICES_STREAM,
  DevicesState,
  devicesView,
  isKilled,
  type KnownDevice,
} from './views/state.js';

export interface DevicesEnvironment extends StorageEnvironment {
  readonly clock: Clock;
  readonly random: Random;
  /** The policy settings. If there are none, self-enrollment is off. */
  readonly settings?: AcceptedSettings;
}

const SIGN_IN_REQUIRED = problemFailure(deviceProblems.device_sign_in_required);
const REVOKE_ENDED: WriteOf<typeof devices> = { kind: 'revokeEnded', payload: undefined };

export function devicesActor(environment: DevicesEnvironment): ActorDefinition {
  return streamActor(devices, environment, () => new DevicesParts(environment));
}

class DevicesParts implements StreamParts<typeof devices, DevicesState, DevicesDraft> {
  /** The kill list is applied in the same catch-up read as the shared views. */
  readonly follows = [KILL_LIST_STREAM];
  readonly shares = [devicesView, directoryView, groupsView, bindingsView];
  readonly appendsTo = [DEVICES_STREAM];
  readonly apply = applyRecord;
  readonly writes = { ...decideDevices, ...decideSignIns };
  readonly reads: Reads<typeof devices, DevicesState>;
  private readonly lastSeen: LastSeenTracker;
  private readonly tokens: TokenRows;
  private signInViews: SignInViews | undefined;
  private finder: DeviceFinder | undefined;
  /** A random ID of this instance, by which HTTP threads notice that the actor has restarted. */
  private readonly incarnation: string;

  constructor(private readonly environment: DevicesEnvironment) {
    this.tokens = new TokenRows(environment.store.kv);
    this.lastSeen = new LastSeenTracker(environment.store, environment.clock);
    this.incarnation = Buffer.from(environment.random.bytes(8)).toString('hex');
    this.reads = { ...this.deviceReads, ...signInReads(environment.store.kv, this.lastSeen) };
  }

  private readonly deviceReads: Omit<Reads<typeof devices, DevicesState>, keyof SignInReads> = {
    authenticate: (state, digest, context) => this.authenticate(state, digest, context.storeTimeMs),
    killTargets: (state, digest) => killTargetsOf(state, digest),
    stillAllowed: (_state, _none, { position }) =>
      stillAllowed(this.environment.store, this.incarnation, position),
    mayEnroll: (state, input, context) => this.tokens.mayEnroll(state, input, context.storeTimeMs),
    mayRotate: (state, input, context) => mayRotate(state, input, context.storeTimeMs),
    list: (state, page, context) => this.list(state, page, context),
    get: (state, id, context) => this.get(state, id, context.storeTimeMs),
    named: async (state, { name, limit }, context) =>
      this.infos(state, await this.finderOf(state).named(name, limit), context.storeTimeMs),
    unknownOf: ({ byId, byUser, directory }, { ids, users }) => ({
      ids: ids.filter((id) => !byId.has(id)),
      users: users.filter((user) => !byUser.has(user) && !userIn(directory, user).isProvisioned),
    }),
    search: (state, page, context) => this.finderOf(state).search(page, context.storeTimeMs),
    userNames: (state, page) => this.finderOf(state).users.find(page, this.environment.clock),
    standingOf: (state, users, context) =>
      users.map((user) => standingOf(state, user, context.storeTimeMs)),
    counts: ({ byId, revocations }) => ({
      devices: byId.size - revocations.size,
      revokedDevices: revocations.size,
    }),
    selfEnrollment: (state, person) =>
      selfEnrollmentOf(state, this.environment.settings?.of(portalFile) ?? {}, person),
    endedOf: (state, user) => countEnded(state, user),
    knows: (state, user) => state.byUser.has(user),
    createdBy: (state, user) => createdDevices(state, user),
    unprovisioned: (state) => unprovisionedUsers(state),
  };

  emptyState(views: Views): DevicesState {
    this.signInViews = { groups: views.use(groupsView), bindings: views.use(bindingsView) };
    return new DevicesState(views);
  }

  broadcast(state: DevicesState): ForgetCredentials | undefined {
    return state.outdated.take();
  }

  needs(batch: readonly WriteOf<typeof devices>[]): { readonly kv: readonly string[] } {
    const tokens = batch
      .filter((call) => call.kind === 'enroll')
      .map(({ payload }) => enrollmentTokenKvKey(payload.tokenDigest));
    return { kv: [...new Set([...tokens, ...batch.flatMap(signInKvKeys)])] };
  }

  draft(state: DevicesState, unit: OpenUnitOfWork): DevicesDraft {
    return new DevicesDraft(state, unit, this.environment.random);
  }

  async background(): Promise<void> {
    await this.lastSeen.flushIfDue();
  }

  due(state: DevicesState): readonly WriteOf<typeof devices>[] {
    return hasUnsettled(state) ? [REVOKE_ENDED] : [];
  }

  async close(): Promise<void> {
    await this.lastSeen.flush();
  }

  inspect(state: DevicesState): Readonly<Record<string, unknown>> {
    return { devices: state.byId.size, revoked: state.revocations.size };
  }

  /**
   * Whether a user's last sign-in is too old. A cached authentication can outlast it by a minute.
   */
  private isSignInDue(user: string, nowMs: number): boolean {
    const { settings } = this.environment;
    if (settings === undefined || this.signInViews === undefined) return false;
    return nowMs >= signInDueAtMs(settings, this.signInViews, user);
  }

  private authenticate(
    state: DevicesState,
    digest: string,
    storeTimeMs: number,
  ): string | Failure | Escalate<'confirmFirstUse', ConfirmFirstUse> {
    const device = checkCredential(state, digest, storeTimeMs);
    if (isFailure(device)) return device;
    // The policy says how old the user's last sign-in may be.
    if (this.environment.settings?.isAwaited) return problemFailure(httpProblems.policy_awaited);
    if (this.isSignInDue(device.user, storeTimeMs)) return SIGN_IN_REQUIRED;
    this.lastSeen.note(device, storeTimeMs);
    if (device.unconfirmed) {
      return new Escalate('confirmFirstUse', { credentialDigest: digest });
    }
    if (digest !== device.digest) return packAllowed(device.id, device.user);
    device.packed ??= packAllowed(device.id, device.user, 'lasting');
    return device.packed;
  }

  private async list(
    state: DevicesState,
    page: ListDevices,
    { position, storeTimeMs, staleMs }: ReadContext<StorageTypes>,
  ): Promise<DevicePage> {
    const finder = this.finderOf(state);
    const { found, ...next } = page.sort?.endsWith('seen')
      ? await listByLastSeen(finder, this.lastSeen, page, storeTimeMs)
      : await finder.list(page, storeTimeMs);
    const items = await this.infos(state, found, storeTimeMs, staleMs !== undefined);
    return { items, epoch: position.epoch, ...next, ...(staleMs === undefined ? {} : { staleMs }) };
  }

  private finderOf(state: DevicesState): DeviceFinder {
    if (this.finder?.state !== state) this.finder = new DeviceFinder(state, this.environment.clock);
    return this.finder;
  }

  private async get(state: DevicesState, id: string, storeTimeMs: number): Promise<DeviceInfo> {
    const device = state.byId.get(id);
    const [info] = device ? await this.infos(state, [device], storeTimeMs) : [];
    if (!info) throw problemError(deviceProblems.device_not_found);
    return info;
  }

  private async infos(
    state: DevicesState,
    devices: readonly KnownDevice[],
    storeTimeMs: number,
    isStale = false,
  ): Promise<readonly DeviceInfo[]> {
    const infos = devices.map((device) => ({
      ...infoOf(device, revocationOf(state, device)),
      ...(isKilled(state, device, storeTimeMs) ? { killed: true } : {}),
    }));
    if (isStale) return infos;
    const seenAtMs = await this.lastSeen.lastSeenMs(devices.map((device) => device.id));
    return infos.map((info) => {
      const lastSeenAtMs = seenAtMs.get(info.id);
      return lastSeenAtMs === undefined ? info : { ...info, lastSeenAtMs };
    });
  }
}
