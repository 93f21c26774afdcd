/**
 * One write batch's view of the access requests, including its own uncommitted changes. `decide.ts`
 * reads and stores requests through it, and queues their notifications and pull requests.
 */

import type { PullRequestInfo } from '#delivery/pull-requests/proposal.js';
import { fromJson } from '#runtime/json.js';
import type { Random } from '#runtime/random.js';
import { DAY_MS } from '#runtime/time/units.js';
import { Slots } from '#storage/writes/slots.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import type { TeamBudgets } from '../budgets/team-budgets.js';
import { ENDED, type GrantedRaise, raiseRecord } from '../budgets/views/raises.js';
import type { DirectoryUser } from '../directory/contract.js';
import { userIn } from '../directory/views/state.js';
import type { RequestInfo } from './contract.js';
import { type NotificationEvent, notify } from './notifications.js';
import { accessProposals, proposalKeyOf, proposalOf, proposes } from './proposal.js';
import { outdatedRaises } from './raise-effects.js';
import { type AccessRequest, type RequestState, requestRecord, requestStateOf } from './record.js';
import type { RequestSettings } from './settings.js';
import { infoOf, type RequestsState, requestsOfLeavers, unrecordedEnds } from './state.js';

/** An ended request stays listed at least this long, until its slot is reused. */
export const KEPT_MS = 90 * DAY_MS;

export class RequestsDraft {
  private readonly changed = new Map<string, AccessRequest>();
  private readonly changedRaises = new Map<number, GrantedRaise>();
  private readonly slots: Slots;

  constructor(
    private readonly state: RequestsState,
    readonly unit: OpenUnitOfWork,
    /** Undefined until `requests.yaml` is loaded. */
    readonly settings: RequestSettings | undefined,
    readonly random: Random,
    readonly teamBudgets: TeamBudgets,
    private readonly hasForge = false,
  ) {
    this.slots = new Slots(state.byAge.values(), (slot) => this.isFree(slot), state.nextSlot);
  }

  get nowMs(): number {
    return this.unit.nowMs;
  }

  directoryUser(user: string): DirectoryUser {
    return userIn(this.state.directory, user);
  }

  find(id: string): AccessRequest | undefined {
    return this.changed.get(id) ?? this.state.byId.get(id);
  }

  pending(user: string, kind: string, item: string): AccessRequest | undefined {
    const known = this.state.byUser.of(user).map(({ id }) => this.find(id));
    return [...known, ...this.changed.values()].find(
      (one) =>
        one?.user === user &&
        one.kind === kind &&
        one.item === item &&
        this.stateOf(one).status === 'pending',
    );
  }

  namesOf(user: string): readonly string[] {
    return this.state.links.namesOf(user);
  }

  active(matches: (grant: AccessRequest) => boolean): readonly AccessRequest[] {
    const unchanged = [...this.state.granted].filter(({ id }) => !this.changed.has(id));
    return [...unchanged, ...this.changed.values()].filter(
      (grant) => matches(grant) && this.stateOf(grant).status === 'approved',
    );
  }

  stateOf(request: AccessRequest): RequestState {
    return requestStateOf(request, this.state.directory, this.nowMs);
  }

  /** Grants that have ended but whose end is not yet recorded. */
  unrecordedEnds(): readonly AccessRequest[] {
    return unrecordedEnds(this.state, this.nowMs).filter(({ id }) => !this.changed.has(id));
  }

  ofLeavers(): readonly AccessRequest[] {
    return requestsOfLeavers(this.state, this.nowMs).filter(({ id }) => !this.changed.has(id));
  }

  /** Queues a notification, unless the loaded settings have no webhook. */
  notify(request: AccessRequest, event: NotificationEvent): void {
    const hasNoWebhook = this.settings !== undefined && this.settings.webhook === undefined;
    if (hasNoWebhook) return;
    notify(
      this.unit,
      this.info(request),
      event,
      event === 'ended' ? this.successorOf(request)?.id : undefined,
    );
  }

  /** Another active grant of the same item to the same user: the one that lasts longest. */
  private successorOf({ id, user, kind, item }: AccessRequest): AccessRequest | undefined {
    const known = this.state.byUser.of(user).map((one) => this.find(one.id) ?? one);
    return [...known, ...this.changed.values()]
      .filter((one) => one.id !== id && one.user === user && one.kind === kind && one.item === item)
      .filter((one) => this.stateOf(one).status === 'approved')
      .sort((one, other) => (other.endsAtMs ?? 0) - (one.endsAtMs ?? 0))[0];
  }

  /** Queues the pull request for an approved request, if its offer has one. */
  propose(request: AccessRequest): PullRequestInfo | undefined {
    if (!proposes(this.settings?.offers ?? [], request)) return undefined;
    const documents = accessProposals.open(proposalOf(request, this.nowMs), this.hasForge);
    for (const one of documents) this.unit.putDocument(one, one.body, one.expiresAtMs);
    return fromJson(documents[0]?.body ?? '') as PullRequestInfo;
  }

  /** Closes the pull request of a grant that ended early, if it has an open one. */
  withdrawProposal({ id }: AccessRequest): void {
    const job = accessProposals.close(proposalKeyOf(id), this.nowMs);
    if (this.hasForge) this.unit.putDocument(job, job.body, null);
  }

  info(request: AccessRequest): RequestInfo {
    return infoOf(request, this.state.directory, this.nowMs);
  }

  /** Reuses the slot of a long-ended request, or allocates a new one. */
  takeSlot(): number {
    return this.slots.take();
  }

  private isFree(slot: number): boolean {
    const request = this.state.bySlot.get(slot);
    if (request === undefined || this.changed.has(request.id)) return false;
    const { finalAtMs: overAtMs = Number.POSITIVE_INFINITY } = this.stateOf(request);
    return overAtMs + KEPT_MS < this.nowMs;
  }

  put(request: AccessRequest): void {
    this.changed.set(request.id, request);
    this.unit.append(requestRecord(request));
    const raise = request.endedAtMs === undefined ? undefined : this.raiseOf(request);
    if (raise !== undefined) this.putRaise({ ...raise, untilMs: ENDED });
  }

  /** The request's entry in the `raises` stream, if it has one. */
  raiseOf({ slot, id }: AccessRequest): GrantedRaise | undefined {
    const raise = this.changedRaises.get(slot) ?? this.state.raises.bySlot.get(slot);
    return raise?.request === id ? raise : undefined;
  }

  putRaise(raise: GrantedRaise): void {
    this.changedRaises.set(raise.slot, raise);
    this.unit.append(raiseRecord(raise));
  }

  /** The active requests whose raise no longer fits its budget. */
  withOutdatedRaise(): readonly AccessRequest[] {
    if (this.settings === undefined) return [];
    const outdated = outdatedRaises(this.state, this.teamBudgets, this.nowMs);
    const ids = new Set(outdated.map(({ request }) => request));
    return [...this.state.granted].filter(({ id }) => ids.has(id) && !this.changed.has(id));
  }
}
