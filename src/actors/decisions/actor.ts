/**
 * The decisions actor evaluates the policy: may this principal take this action on this resource?
 * It records each decision, and manages the approvals that some decisions wait for. Calls:
 * `contract.ts`. Logic: `decide.ts`. A batch of decisions is one commit.
 *
 * Owns no stream: a decision is its audit record, and a pending approval is a document that
 * expires. Mandates are documents too; their signers' roles may come from SCIM groups. It follows:
 * - the kill list and the user directory, to deny killed targets and deprovisioned users before any
 *   policy runs;
 * - the gateways, so that the commit that would record a removed gateway's decision rejects it;
 * - access requests, because policies may use temporary grants.
 *
 * Holds this process's policy. Each round of background work polls `policy-watch.ts`, which builds
 * it from `--policy-dir`. A change is audited before it becomes active (`state.ts`).
 *
 * After a crash the kill list is replayed and the policy is kept, because rereading could load a
 * different one; if the whole thread dies, its successor receives the policy. Bounds: the runtime's
 * queues, and `DECISIONS_BATCH_MAX` decisions per commit.
 */

import { linksView } from '#identity/bindings/shared-views.js';
import { NO_POLICY_NAMES } from '#policy/names/references.js';
import type { PolicyOutcome } from '#policy/policy.js';
import { type ActorContext, type ActorDefinition, Escalate } from '#runtime/actors/actor.js';
import type { WriteOf } from '#runtime/actors/contract.js';
import { problemError } from '#runtime/problem.js';
import { type DocumentKey, documentName, type StoredRecord } from '#storage/store.js';
import type { StreamRead } from '#storage/writes/actor-hooks.js';
import type {
  Reads,
  StorageEnvironment,
  StreamParts,
  Tasks,
  Writes,
} from '#storage/writes/actor-parts.js';
import { streamActor } from '#storage/writes/actors.js';
import type { StorageTypes, Views } from '#storage/writes/storage-types.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import { directoryView } from '../directory/views/state.js';
import { groupsView } from '../directory/views/user-groups.js';
import { GATEWAYS_STREAM } from '../gateways/views/state.js';
import { KILL_LIST_STREAM } from '../kill-list/views/state.js';
import { REQUESTS_STREAM } from '../requests/record.js';
import { activePolicy } from './active-policy.js';
import { copyKey } from './approval-history.js';
import { approvalRefusals } from './approval-refusals.js';
import { approvalInfo, statusOf } from './approval-state.js';
import { keyOf } from './approvals.js';
import { isSameCaller } from './callers.js';
import { type DecisionInfo, decisions, type GetDecision } from './contract.js';
import { DecisionsDraft, decideRequests } from './decide.js';
import { exactKey } from './exact-request.js';
import { approversOf } from './hooks/approvers.js';
import { PERMISSION_KIND, readConfirmation } from './hooks/confirmations.js';
import { hookSettingsOf } from './hooks/evaluation.js';
import { hasHiddenSecret } from './hooks/hiding-sessions.js';
import { isRenewalDue } from './hooks/job-wait.js';
import {
  flaggedSessions,
  hasRunHook,
  lacksHook,
  missingHooks,
  presenceKeys,
  sessionKey,
} from './hooks/presence.js';
import { verifyCommand } from './hooks/record.js';
import { decisionOf, devicesOfApproval, ListedApprovals } from './listed-approvals.js';
import { verifyMandate } from './mandates/jws.js';
import { mandateProblems } from './mandates/problems.js';
import { chainIdOf, findMandates, listMandates, readMandate } from './mandates/reads.js';
import { mandatesFile, type Signers } from './mandates/settings.js';
import { mandateKey, type Standing } from './mandates/state.js';
import { archivedPolicy, POLICY_INDEX } from './policy-history.js';
import type { PolicySource } from './policy-source.js';
import { prepareAllow } from './prepare.js';
import type { DecidingProcess } from './recording.js';
import { SeenNames } from './seen-names.js';
import {
  approvalKeys,
  approvalOf,
  CALL_INDEX_KIND,
  DecisionsState,
  PolicyHolder,
} from './state.js';
import { Explanations } from './summaries/explanations.js';
import type { Trials } from './trials.js';

export interface DecisionsEnvironment extends StorageEnvironment {
  /** The replica ID, for the audit records of policy changes. */
  readonly chaining: { readonly replica: { readonly id: string } };
  /** Undefined: no `--policy-dir`, and every decision is `deny`. */
  readonly policySource: PolicySource | undefined;
  readonly trials?: Trials | undefined;
}

const NOTE_POLICY: WriteOf<typeof decisions> = { kind: 'notePolicy', payload: undefined };
/** About 10 ms of decisions, which bounds the wait behind one commit. */
const DECISIONS_BATCH_MAX = 128;
const POLICY_PERIOD_MS = 500;
const WARNINGS_LOGGED_MAX = 20;

export function decisionsActor(environment: DecisionsEnvironment): ActorDefinition {
  const { policySource } = environment;
  const holder = new PolicyHolder(policySource !== undefined, policySource?.inherited);
  const parts = (context: ActorContext): DecisionsParts =>
    new DecisionsParts(environment, holder, context);
  const bounds = { writeBatchMax: DECISIONS_BATCH_MAX, backgroundPeriodMs: POLICY_PERIOD_MS };
  return streamActor(decisions, environment, parts, bounds);
}

/**
 * The actor’s handlers, which `streamActor` calls. For each batch of writes it calls `needs` (what
 * to lock), `draft` (the batch’s uncommitted state), the `writes`, `decided` and, after the commit,
 * `committed`. Between batches, `background` polls for a new policy, and `due` returns the writes
 * that the actor sends to itself.
 *
 * A read that returns `Escalate` continues as that write. `trials` is the optional trial of a
 * candidate policy, which evaluates the same requests and changes no decision.
 */
class DecisionsParts implements StreamParts<typeof decisions, DecisionsState, DecisionsDraft> {
  readonly follows = [KILL_LIST_STREAM, GATEWAYS_STREAM, REQUESTS_STREAM];
  readonly shares = [directoryView, linksView, groupsView];
  readonly appendsTo = [];
  /** The writes. A request's names are noted after its decision, so a rejected caller adds none. */
  readonly writes: Writes<typeof decisions, DecisionsDraft> = {
    ...decideRequests,
    decide: (draft, input) => {
      const decided = draft.decide(input);
      this.seenNames.noteDecision(input);
      if (this.environment.trials?.wantsCalls && 'ref' in decided) {
        const { state, unit } = draft;
        draft.forTrial.push({ input, ref: decided.ref, atMs: unit.nowMs, state });
      }
      return decided;
    },
    listDenied: (draft, input) => {
      const denied = draft.listDenied(input);
      this.seenNames.noteList(input);
      return denied;
    },
  };

  private readonly seenNames = new SeenNames();
  private readonly process: DecidingProcess;
  private readonly explanations: Explanations;

  constructor(
    private readonly environment: DecisionsEnvironment,
    private readonly holder: PolicyHolder,
    private readonly context: ActorContext,
  ) {
    const { store, evidence, chaining } = environment;
    const isDeferred = store.evidence.mode === 'deferred';
    this.process = { holder, recorder: evidence, isDeferred, replica: chaining.replica.id };
    this.explanations = new Explanations(store, holder);
  }

  readonly tasks: Tasks<typeof decisions, [DecisionsState]> = {
    trial: async (_, { flush }) => {
      const { trials } = this.environment;
      if (flush) await trials?.flush();
      return trials?.summary ?? null;
    },
    adoptPolicy: async (_, written) => {
      this.found(await this.environment.policySource?.adopt?.(written));
      return null;
    },
  };

  readonly reads: Reads<typeof decisions, DecisionsState> = {
    get: (state, input, { storeTimeMs }) => this.get(input, state, storeTimeMs),
    prepare: (state, input, context) => {
      const prepared = prepareAllow(state, input, context, this.process);
      if (prepared === undefined) return new Escalate('decide', input);
      this.seenNames.noteDecision(input);
      const { trials } = this.environment;
      if (trials?.wantsCalls && 'ref' in prepared) {
        trials.add([{ input, ref: prepared.ref, atMs: context.storeTimeMs, state }]);
      }
      return prepared;
    },
    devicesOf: (_, ref) => devicesOfApproval(this.environment.store, ref),
    isPending: async (state, ref, { storeTimeMs }) => {
      const [document] = await this.environment.store.documents(approvalKeys(ref));
      return statusOf(document && approvalOf(document.body), state, storeTimeMs) === 'pending';
    },
    approvals: (state, input, { storeTimeMs }) =>
      new ListedApprovals(this.environment.store, state, storeTimeMs).page(input),
    findApprovals: (state, input, { storeTimeMs }) =>
      new ListedApprovals(this.environment.store, state, storeTimeMs).find(input),
    refusals: (state, input, context) => approvalRefusals(this.environment, state, input, context),
    explain: (state, summaries, { storeTimeMs }) =>
      this.explanations.of(summaries, state, storeTimeMs),
    approvers: (state, user) => approversOf(this.holder.active, state, user),
    confirmation: (state, input) =>
      readConfirmation(this.environment.store, state, this.process.recorder, input),
    policy: (_, digest) => archivedPolicy(this.environment.store, digest),
    activePolicy: () =>
      activePolicy(this.environment.store, this.holder.active, hookSettingsOf(this.holder.active)),
    recorded: async (_, ref) => (await decisionOf(this.environment.store, ref)) ?? null,
    namedModels: () => this.holder.active?.models ?? [],
    names: async () => ({
      policy: this.holder.active?.names ?? NO_POLICY_NAMES,
      seen: await this.seenNames.all(this.environment.store),
    }),
    mandate: (state, id, { storeTimeMs }) =>
      readMandate(this.environment.store, id, this.standing(state, storeTimeMs)),
    mandates: (state, input, { storeTimeMs }) =>
      listMandates(this.environment.store, input, this.standing(state, storeTimeMs)),
    findMandates: (state, input, { storeTimeMs }) =>
      findMandates(this.environment.store, input, this.standing(state, storeTimeMs)),
    hookSettings: () => hookSettingsOf(this.holder.active),
    verifyCommand: (_, input) =>
      verifyCommand(this.environment.store, this.process.recorder, input),
    checkHook: (_, input, { documents, storeTimeMs }) => {
      const session = documents?.get(documentName(sessionKey(input)));
      const hasRun = hasRunHook(session, input.withinMs, storeTimeMs);
      return hasRun ? false : new Escalate('flagUnlessHooked', input);
    },
    missingHooks: () => missingHooks(this.environment.store),
    lacksHook: (_, input) => lacksHook(this.environment.store, input),
    hasHiddenSecret: (_, session) => hasHiddenSecret(this.environment.store, session),
    flaggedSessions: (_, sessions) => flaggedSessions(this.environment.store, sessions),
    mandateSigner: async (_, key) => {
      const user = this.signers.get(key);
      if (user === undefined) throw problemError(mandateProblems.mandate_signer_unknown);
      return { user, audience: await this.audience() };
    },
    verifyMandate: (_, jws) => verifyMandate(jws, this.signers, () => this.audience()),
  };

  private get signers(): Signers {
    return this.holder.active?.settings(mandatesFile) ?? mandatesFile.absent;
  }

  /** Returns the `aud` that a mandate must have: the ID of this installation’s audit log. */
  private audience(): Promise<string> {
    return chainIdOf(this.environment.store.evidence);
  }

  /** Returns what a mandate’s current status is computed from. */
  private standing(state: DecisionsState, nowMs: number): Standing {
    return { state, policy: this.holder.active, nowMs };
  }

  emptyState(views: Views): DecisionsState {
    return new DecisionsState(views);
  }

  apply(state: DecisionsState, record: StoredRecord): void {
    if (record.stream === KILL_LIST_STREAM) {
      const change = state.kills.follow(record);
      if (change.type === 'kill') state.pastKills.note(change.entry, change.entry.atMs);
      else if (change.killedAtMs !== undefined) {
        state.pastKills.note(change.target, change.killedAtMs);
      }
      return;
    }
    if (record.stream === REQUESTS_STREAM) state.grants.apply(record);
    else state.follow(record);
  }

  prefetch(batch: readonly StreamRead<typeof decisions>[]): DocumentKey[] | undefined {
    const checks = batch.filter((call) => call.kind === 'checkHook');
    if (checks.length === 0) return undefined;
    return checks.map(({ payload }) => sessionKey(payload));
  }

  needs(batch: readonly WriteOf<typeof decisions>[]): StorageTypes['needs'] {
    const documents = batch.flatMap(documentsOf);
    return { documents, rows: batch.flatMap(rowsOf), isOptimistic: true };
  }

  draft(state: DecisionsState, unit: OpenUnitOfWork): DecisionsDraft {
    return new DecisionsDraft(state, unit, this.process);
  }

  decided(draft: DecisionsDraft): void {
    draft.mandates.store();
  }

  /** A new policy becomes active only after its audit record is committed. */
  committed({ noted, forTrial }: DecisionsDraft): void {
    this.environment.trials?.add(forTrial);
    if (noted === undefined) return;
    this.holder.noted(noted);
    this.environment.policySource?.noted?.(noted);
    void this.environment.trials?.poll(this.holder.active);
  }

  async background(): Promise<void> {
    void this.environment.trials?.poll(this.holder.active);
    this.found(await this.environment.policySource?.next());
  }

  private found(outcome: PolicyOutcome | undefined): void {
    if (outcome === undefined) return;
    this.holder.found(outcome);
    // If this write fails, `due` repeats it.
    this.context.offer(NOTE_POLICY, () => undefined);
    const { log } = this.environment;
    if (outcome.policy === undefined) {
      const [issue] = outcome.issues;
      const effect = this.holder.active
        ? 'The last valid policy stays active.'
        : 'The server is not ready until you correct it.';
      log.error({ issue }, `The policy was rejected. ${effect}`);
      return;
    }
    for (const issue of outcome.issues.slice(0, WARNINGS_LOGGED_MAX)) {
      log.warn(
        { issue },
        'The policy was accepted with warnings; parts of it may not work as intended.',
      );
    }
  }

  due(_: DecisionsState, storeTimeMs: number): readonly WriteOf<typeof decisions>[] {
    if (this.holder.unaudited !== undefined) return [NOTE_POLICY];
    const names = this.seenNames.take(storeTimeMs);
    return names.length === 0 ? [] : [{ kind: 'noteNames', payload: names }];
  }

  inspect(): Readonly<Record<string, unknown>> {
    return { ...this.holder.facts() };
  }

  /** Reads the decision from its audit record, and the approval from its document. */
  private async get(
    { ref, caller }: GetDecision,
    state: DecisionsState,
    nowMs: number,
  ): Promise<DecisionInfo | null> {
    const { store } = this.environment;
    const decided = await decisionOf(store, ref);
    if (decided === undefined) return null;
    const { by, decision, expiresAtMs } = decided;
    if (caller !== undefined && (caller.type !== by.type || caller.id !== by.id)) return null;
    // Only a decision that opened an approval has an expiry. A CI job may read only the decisions
    // of its own run (`runKey`), and only an approval’s document names the run. So a job gets null
    // for any decision without an approval.
    if (expiresAtMs === undefined) return caller?.runKey === undefined ? { decision } : null;
    const [document] = await store.documents(approvalKeys(ref));
    const expired = { decision, approval: { status: 'expired', expiresAtMs } } as const;
    if (document === undefined) return expired;
    const approval = approvalOf(document.body);
    if (caller !== undefined && !isSameCaller(approval.caller, caller)) return null;
    const info = approvalInfo(approval, statusOf(approval, state, nowMs));
    const isDue =
      caller !== undefined && info.status === 'pending' && isRenewalDue(approval, nowMs);
    return { decision, approval: info, ...(isDue && { isRenewalDue: true }) };
  }
}

/** Returns the existing documents that a write must lock. */
function documentsOf({ kind, payload }: WriteOf<typeof decisions>): DocumentKey[] {
  if (kind === 'notePolicy') return [POLICY_INDEX];
  if (kind !== 'decide') {
    const ref = 'ref' in payload ? payload.ref : undefined;
    if (ref === undefined || kind === 'continueCall' || kind === 'confirm') return [];
    if (kind === 'keepWaiting') return approvalKeys(ref);
    return [...approvalKeys(ref), copyKey(ref), ...(kind === 'reveal' ? [exactKey(ref)] : [])];
  }
  const { approval, locks } = payload;
  const named = approval === undefined ? [] : [keyOf(payload, approval)];
  return locks ? [...named, ...locks.filter((key) => !isIndex(key))] : named;
}

/** The documents that a decision locks even if they do not exist yet. */
function rowsOf({ kind, payload }: WriteOf<typeof decisions>): DocumentKey[] {
  if (kind !== 'decide') return [];
  const { mandate, locks = [], hook } = payload;
  const rows = locks.filter(isIndex);
  if (hook) return [...rows, ...presenceKeys(hook), ...(hook.mandates ?? []).map(mandateKey)];
  return mandate === undefined ? rows : [...rows, mandateKey(mandate)];
}

function isIndex({ kind }: DocumentKey): boolean {
  return kind === CALL_INDEX_KIND || kind === PERMISSION_KIND;
}
