/**
 * The fleet actor tracks the state of enrolled devices. Each device regularly reports facts, such
 * as its `halod` version or disk encryption. The actor evaluates them against `posture.yaml` to get
 * the device's posture: compliant, noncompliant or unknown. It also assigns coding agent settings
 * (`profiles/`), and stores the signed pointer to the release that devices must run (`pointer/`).
 *
 * Owns the `fleet` stream: the latest report of each reporter and kind, and the release pointer.
 * One catch-up read covers it, the devices, the directory and the kill list, so posture is never
 * evaluated on a partial view. Calls: `contract.ts`. Logic: `posture.ts` and `decide.ts`.
 *
 * After a crash the state is replayed; only rate limit counts and unflushed last-seen times are
 * lost. Bounds: eight reports of 4 KB per reporter.
 */

import { httpProblems } from '#http/problems/problems.js';
import { type ForgetCredentials, stillAllowed } from '#identity/auth-cache.js';
import type { ActorContext, ActorDefinition } from '#runtime/actors/actor.js';
import { type Failure, isFailure } from '#runtime/failure.js';
import type { ThreadTerms } from '#runtime/leases/thread-terms.js';
import { problemFailure } from '#runtime/problem.js';
import type { Random } from '#runtime/random.js';
import type { ReadContext } from '#runtime/streams/stream-behavior.js';
import type { Clock } from '#runtime/time/clock.js';
import type {
  Reads,
  SettingsEnvironment,
  StreamParts,
  Writes,
} from '#storage/writes/actor-parts.js';
import { streamActor } from '#storage/writes/actors.js';
import { CONTROLLER_LEASE } from '#storage/writes/lease-names.js';
import type { StorageTypes, Views } from '#storage/writes/storage-types.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import { devices, packAllowed } from '../devices/contract.js';
import { checkCredential } from '../devices/credential-check.js';
import { LastSeenTracker } from '../devices/last-seen-tracker.js';
import { deviceProblems } from '../devices/problems.js';
import { KILL_LIST_STREAM } from '../kill-list/views/state.js';
import { Census } from './census.js';
import { fleet, type ListReports, type Report } from './contract.js';
import { FleetDraft } from './decide.js';
import { listDevices, summarize } from './inventory.js';
import type { FleetFacts } from './metrics.js';
import { PointerPoller, type PollerEnvironment } from './pointer/poller.js';
import { pointerStatusOf } from './pointer/status.js';
import { postureOf, type Snapshot, userPostureOf } from './posture.js';
import { fleetProblems } from './problems.js';
import type { PROFILE_CALLS } from './profiles/contract.js';
import { profileReads } from './profiles/reads.js';
import { ReportRate } from './report-rate.js';
import { postureFile } from './settings.js';
import { applyFleetRecord, FLEET_STREAM, FLEET_VIEWS, FleetState } from './state.js';

export interface FleetEnvironment extends SettingsEnvironment, Omit<PollerEnvironment, 'outbound'> {
  /** Like `outbound`, absent in a one-shot command, which never leads. */
  readonly terms?: Pick<ThreadTerms, 'follow'>;
  readonly outbound?: PollerEnvironment['outbound'];
  readonly random: Random;
}

/** Results this close to their expiry are not cached. Must exceed `CACHED_MAX_MS`. */
const NEAR_END_MS = 60_000;
const FORGET_ALL: ForgetCredentials = { credentials: 'all' };

export function fleetActor(environment: FleetEnvironment): ActorDefinition {
  let current: ActorContext | undefined;
  let unfollow: (() => Promise<void>) | undefined;
  const stopPolling = async (): Promise<void> => {
    const stop = unfollow;
    unfollow = undefined;
    await stop?.();
  };
  environment.settings.onChange(() => current?.publish(FORGET_ALL));
  return streamActor(fleet, environment, (context) => {
    current = context;
    const { terms, outbound } = environment;
    if (terms !== undefined && outbound !== undefined) {
      unfollow ??= terms.follow(CONTROLLER_LEASE, (term) =>
        new PointerPoller({ ...environment, outbound }, term).run(),
      );
    }
    return new FleetParts(environment, context.clock, stopPolling);
  });
}

class FleetParts implements StreamParts<typeof fleet, FleetState, FleetDraft> {
  readonly follows = [FLEET_STREAM, KILL_LIST_STREAM];
  readonly shares = FLEET_VIEWS;
  readonly appendsTo = [FLEET_STREAM];
  readonly apply = applyFleetRecord;
  readonly reads: Reads<typeof fleet, FleetState>;
  /** A random ID of this start of the actor, so that HTTP threads notice a restart. */
  private readonly incarnation: string;
  private readonly lastSeen: LastSeenTracker;
  private readonly rate: ReportRate;
  /** Counts the fleet in the background, for metrics. */
  private readonly census: Census;
  /** The storage clock at the last catch-up read of the background work. */
  private storeTimeMs = 0;

  constructor(
    private readonly environment: FleetEnvironment,
    private readonly clock: Clock,
    private readonly stopPolling: () => Promise<void>,
  ) {
    this.incarnation = Buffer.from(environment.random.bytes(8)).toString('hex');
    this.lastSeen = new LastSeenTracker(environment.store, clock);
    this.rate = new ReportRate(clock);
    this.census = new Census(clock);
    this.reads = { ...this.postureReads, ...profileReads(environment.settings, clock) };
  }

  private readonly postureReads: Omit<Reads<typeof fleet, FleetState>, keyof typeof PROFILE_CALLS> =
    {
      authenticate: (state, digest, context) =>
        this.authenticate(this.snapshotOf(state, context), digest),
      stillAllowed: (_state, _none, { position }) =>
        stillAllowed(this.environment.store, this.incarnation, position),
      devicePosture: (state, { id, ofUser }, context) => {
        const device = state.devices.byId.get(id);
        const isVisible = device !== undefined && (ofUser ?? device.user) === device.user;
        if (!isVisible) return problemFailure(deviceProblems.device_not_found);
        return this.policyAwaited() ?? postureOf(this.snapshotOf(state, context), device);
      },
      userPosture: (state, user, context) =>
        this.policyAwaited() ?? userPostureOf(this.snapshotOf(state, context), user),
      devices: async (state, page, context) => ({
        ...(await listDevices(this.snapshotOf(state, context), this.clock, page)),
        epoch: context.position.epoch,
      }),
      reports: (state, page) => this.reports(state, page),
      summary: (state, _none, context) => summarize(this.snapshotOf(state, context), this.clock),
      outdated: () => this.census.outdated,
      pointer: (state, _none, context) => pointerStatusOf(this.snapshotOf(state, context)) ?? null,
    };

  readonly writes: Writes<typeof fleet, FleetDraft> = {
    putReport: (draft, report) => draft.putReport(report),
    recordPointer: (draft, fetched) => draft.pointer.record(fetched),
    discardPointerKeys: (draft, { keys }) => draft.pointer.discardExcept(keys),
  };

  emptyState(views: Views): FleetState {
    return new FleetState(views);
  }

  draft(state: FleetState, unit: OpenUnitOfWork): FleetDraft {
    const { settings, evidence } = this.environment;
    return new FleetDraft(state, unit, settings.of(postureFile), { rate: this.rate, evidence });
  }

  committed(draft: FleetDraft): void {
    draft.committed();
  }

  broadcast(state: FleetState): ForgetCredentials | undefined {
    return state.devices.outdated.take();
  }

  /** No write is ever due: this hook supplies the storage clock for `background`. */
  due(_state: FleetState, storeTimeMs: number): readonly never[] {
    this.storeTimeMs = storeTimeMs;
    return [];
  }

  async background(state: FleetState): Promise<void> {
    await this.census.countIfDue(this.snapshotOf(state, { storeTimeMs: this.storeTimeMs }));
    await this.lastSeen.flushIfDue();
  }

  async close(): Promise<void> {
    await Promise.all([this.stopPolling(), this.lastSeen.flush()]);
  }

  inspect(state: FleetState): Readonly<Record<string, unknown>> {
    const pointer = pointerStatusOf(this.snapshotOf(state, { storeTimeMs: this.storeTimeMs }));
    return {
      reports: state.reports.size,
      hasPosturePolicy: this.environment.settings.of(postureFile) !== null,
      posture: this.census.posture ?? null,
      pointerExpiresAtMs: pointer && (pointer.expiresAtMs ?? 0),
    } satisfies FleetFacts;
  }

  private snapshotOf(
    state: FleetState,
    context: Pick<ReadContext<StorageTypes>, 'storeTimeMs'>,
  ): Snapshot {
    return {
      state,
      settings: this.environment.settings.of(postureFile),
      nowMs: context.storeTimeMs,
    };
  }

  /**
   * Fails until the policy is loaded after a restart. Reporting `no_policy` instead would make
   * gateways end running calls.
   */
  private policyAwaited(): Failure | undefined {
    return this.environment.settings.isAwaited
      ? problemFailure(httpProblems.policy_awaited)
      : undefined;
  }

  /**
   * Accepts a device’s credential only if the device is compliant. The caller may cache a `lasting`
   * result, which requires the current credential and a posture that is not about to expire.
   */
  private authenticate(at: Snapshot, digest: string): string | Failure | Promise<Failure> {
    const device = checkCredential(at.state.devices, digest, at.nowMs);
    if (isFailure(device)) return device;
    const awaited = this.policyAwaited();
    if (awaited !== undefined) return awaited;
    this.lastSeen.note(device, at.nowMs);
    const { posture, reasons, validUntilMs = 0 } = postureOf(at, device);
    if (posture === 'compliant') {
      const isLasting = digest === device.digest && validUntilMs - at.nowMs > NEAR_END_MS;
      return packAllowed(device.id, device.user, isLasting ? 'lasting' : 'once');
    }
    const codes = [...new Set(reasons.map(({ code }) => code))].join(', ');
    const rejection = {
      ...problemFailure(fleetProblems[`posture_${posture}`]),
      about: `${device.id} of ${device.user}: ${codes}`,
    };
    if (!device.unconfirmed) return rejection;
    // Authenticate with the devices actor too, which records the credential's first use. After
    // that, the enrollment cannot be retried.
    return this.environment
      .ask(devices)
      .authenticate(digest)
      .then(() => rejection);
  }

  private async reports(state: FleetState, page: ListReports): Promise<readonly Report[]> {
    const { reporter, kind, after, limit } = page;
    const prefix = reporter === undefined ? '' : `${reporter}\t`;
    const suffix = kind === undefined ? '' : `\t${kind}`;
    const keys = await state.index.find({ prefix, after, limit }, this.clock, (key) =>
      key.endsWith(suffix),
    );
    return keys.flatMap((key) => state.reports.get(key) ?? []);
  }
}
