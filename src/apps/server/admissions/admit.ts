/**
 * Runs one *admission*: everything that a gateway needs before it forwards a call. The steps are:
 *
 * 1. Identify the caller.
 * 2. Check the device's *posture*, which is whether it meets the organization's requirements.
 * 3. Check the model against the caller's model lists.
 * 4. Have the policy decide.
 * 5. Take a *hold*, which reserves the call's estimated cost in its budgets.
 *
 * The hold comes last, so that a denial reserves no budget. To save a write, the hold's commit also
 * stores the audit event of the allow. Steps 4 and 5 swap if the call would use up an approval or a
 * *mandate* (an approval in advance, for several calls), so that a full budget wastes neither.
 *
 * A *recheck* repeats the first two steps for a call that is already running.
 */

import { hash } from 'node:crypto';
import type { Infer } from 'superstruct';
import type { CredentialKind } from '#actors/agents/credential-kind.js';
import { budgets } from '#actors/budgets/contract.js';
import { release } from '#actors/budgets/release.js';
import { type Decide, decisions } from '#actors/decisions/contract.js';
import { resourceIdOf } from '#actors/decisions/credential.js';
import { decide, listDenied, prepare } from '#actors/decisions/decision-flow.js';
import { messageWithLink } from '#actors/decisions/exceptions.js';
import { killTargetsOf } from '#actors/decisions/kill-history.js';
import { fleet } from '#actors/fleet/contract.js';
import { profilesFile } from '#actors/fleet/profiles/settings.js';
import { clientVersionsOf } from '#actors/fleet/profiles/staging.js';
import { releases } from '#actors/releases/contract.js';
import type { JsonObject } from '#audit/format/canonical-json.js';
import type {
  Admission,
  AdmissionRequest,
  Admitted,
  Decision,
  Intent,
  NotAdmitted,
  Resource,
} from '#client/admissions/admission-types.js';
import { planHold } from '#client/admissions/hold-plan.js';
import { modelDenial } from '#client/admissions/model-lists.js';
import type { HoldItem } from '#client/budgets/hold-types.js';
import { parseJsonBody } from '#http/request/json-body.js';
import type { RouteContext } from '#http/routes/route.js';
import { timeText } from '#http/schema/schema.js';
import { checkedArguments } from '#policy/request/arguments.js';
import { canonicalRequest } from '#policy/request/request.js';
import { isModelType } from '#policy/request/resource-aliases.js';
import { WRITE_DEADLINE_MS } from '#runtime/actors/actor.js';
import type { ActorContract } from '#runtime/actors/contract.js';
import { isRecord } from '#runtime/json.js';
import { delay } from '#runtime/time/clock.js';
import type { EvidenceEvent } from '#storage/evidence-store.js';
import type { AcceptedSettings } from '#storage/writes/accepted-settings.js';
import { callerToken } from './caller-token.js';
import { type IdentifiedCaller, identify, kindOf, rejectedTokenCaller } from './identify.js';
import type { admissionRequest } from './schemas.js';
import { noteIfUnbudgeted } from './unbudgeted-calls.js';

const HOLD_TTL_SECONDS = 900;
/**
 * The shortest wait for a decision after a failed hold. It is enough if only the budgets are stuck.
 */
const DECISION_WAIT_MIN_MS = 1_000;
const MODEL_AUDIENCE = 'halo:gateway';

declare module '#http/routes/route.js' {
  interface RouteContext {
    readonly settings: AcceptedSettings;
    /**
     * Converts an error to the form that the API reports. If `address` is given, an invalid
     * credential counts as a failed attempt from it.
     */
    reportOf(error: unknown, address?: string): Promise<Omit<NotAdmitted, 'admitted'>>;
  }
}

/** Ends an admission with a code that need not be in the API error catalog. */
class Denial extends Error {
  constructor(
    readonly code: string,
    detail: string,
    readonly facts: Partial<NotAdmitted> = {},
  ) {
    super(detail);
  }
}

/** The actors that `admit` will probably read. */
export function actorsReadBy(
  { credential, requirePosture, decision, hold }: Infer<typeof admissionRequest>,
  settings: AcceptedSettings,
  kinds: readonly CredentialKind[],
): ActorContract[] {
  const actors = [...kindOf(credential, kinds).reads];
  if (requirePosture) actors.push(fleet);
  if (decision && hold) actors.push(decisions);
  const profiles = settings.of(profilesFile);
  if (profiles?.enforceVersions && profiles.release !== undefined) actors.push(releases);
  return actors;
}

/** Admits or denies one call. Never rejects: an error becomes a denial with its code. */
export async function admit(
  validated: Infer<typeof admissionRequest>,
  gateway: string,
  context: RouteContext,
  kinds: readonly CredentialKind[],
): Promise<Admission> {
  const request = validated as AdmissionRequest;
  let identity: IdentifiedCaller | undefined;
  try {
    if (request.recheck && (request.decision || request.hold || request.list)) {
      throw new Denial('validation_failed', 'A recheck takes no decision, hold or list.');
    }
    if (request.callerTokenFor !== undefined) {
      if (!request.decision) throw new Denial('validation_failed', 'A token needs a decision.');
      // Before the decision, which can use up an approval.
      context.agentTokens.keys.requireEnabled();
    }
    identity = await identify(request, context, kinds);
    if (identity.rejection !== undefined) throw identity.rejection;
    return await new AdmissionChecks(validated.id, request, identity, gateway, context).run();
  } catch (error) {
    const report =
      error instanceof Denial
        ? { code: error.code, detail: error.message, retryable: false, ...error.facts }
        : await context.reportOf(error, request.recheck ? undefined : request.clientAddress);
    const caller = identity ? undefined : await rejectedTokenCaller(request, error, context);
    return { admitted: false, ...(caller && { caller }), ...identity?.identified, ...report };
  }
}

/** The checks of one admission after its caller is identified, and the state that they share. */
class AdmissionChecks {
  private posture: Decide['posture'];
  /** The amounts to reserve, one for each budget that applies. */
  private items: readonly HoldItem[] = [];
  private isHeld = false;
  private usage: Admitted['usage'];
  /** The audit event of an allow that waits for the hold's commit. */
  private unstoredAllowEvent: EvidenceEvent | undefined;

  constructor(
    private readonly id: string,
    private readonly request: AdmissionRequest,
    private readonly identity: IdentifiedCaller,
    private readonly gateway: string,
    private readonly context: RouteContext,
  ) {}

  /** Runs steps 2 to 5, and builds the response. Throws `Denial` at the first check that fails. */
  async run(): Promise<Admitted> {
    const { requirePosture, hold, decision: intent, list, callerTokenFor } = this.request;
    const { identified } = this.identity;
    if (requirePosture && !this.identity.isPostureExempt) await this.requireCompliance();
    const model = hold
      ? { type: 'Model', id: hold.model, aliases: hold.aliases }
      : intent?.resource;
    const modelDenialText = model && this.modelDenial(model);
    if (modelDenialText !== undefined) throw new Denial('model_not_allowed', modelDenialText);
    const { items = [], lacking } = hold ? planHold(identified.budgets, hold) : {};
    if (lacking !== undefined) throw new Denial('budget_subject_missing', lacking);
    this.items = items;
    const clientVersions = await this.clientVersions();
    const denied = list && (await this.listDenied(list));
    const decision = intent && (await this.decide(intent, items.length > 0 ? prepare : decide));
    const deadlineMs = this.context.clock.monotonicMs() + WRITE_DEADLINE_MS;
    await this.hold().catch(async (error: unknown) => {
      if (error instanceof Denial) throw error;
      // The hold has failed for another reason than a full budget, so the allow may not be stored.
      if (intent && this.unstoredAllowEvent && !(await this.decideWithoutHold(intent, deadlineMs)))
        throw error;
      const { detail, retryable } = await this.context.reportOf(error);
      // Everything else has passed, so a gateway that fails open on budgets can go ahead.
      throw retryable ? new Denial('budgets_unavailable', detail, { retryable }) : error;
    });
    noteIfUnbudgeted(this.context, this.gateway, identified.caller, this.request, items);
    const resource = intent && { type: intent.resource.type, id: this.resourceId(intent) };
    const aliases = intent?.resource.aliases;
    return {
      admitted: true,
      ...identified,
      ...(resource && { watch: [...identified.watch, ...killTargetsOf({ resource, aliases })] }),
      ...(decision && { decision }),
      ...(this.isHeld && { hold: { id: this.id, items: this.items } }),
      ...(this.usage && { usage: this.usage }),
      ...(denied && { denied }),
      ...(clientVersions && { clientVersions }),
      ...(callerTokenFor && {
        callerToken: await callerToken(identified.caller, callerTokenFor, this.id, this.context),
      }),
    };
  }

  /**
   * Returns why the caller's model lists exclude a model, unless the gateway applies the lists
   * itself. A model can have several names, and only the gateway knows which are aliases, so here
   * every name must be allowed.
   */
  private modelDenial({ type, id, aliases = [] }: Resource): string | undefined {
    const { modelLists } = this.identity.identified;
    if (modelLists === undefined || this.request.appliesModelLists || !isModelType(type))
      return undefined;
    return [id, ...aliases].map((name) => modelDenial(modelLists, name)).find(Boolean);
  }

  /** Returns the versions of coding agents that the gateway should accept from this device. */
  private clientVersions(): Promise<Admitted['clientVersions']> | undefined {
    const { device, teams } = this.identity.identified.caller;
    const isModelCall = this.request.audience === MODEL_AUDIENCE && !this.request.recheck;
    if (device === undefined || !isModelCall) return undefined;
    return clientVersionsOf(this.context, device, teams);
  }

  private async requireCompliance(): Promise<void> {
    const { device, key } = this.identity.identified.caller;
    if (key !== undefined) {
      const detail = 'A compliant device is required, and this API key is not exempt.';
      throw new Denial('posture_unknown', detail);
    }
    if (device === undefined) {
      const detail =
        'A compliant device is required, but a workload or a session obtained the token.';
      throw new Denial('posture_unknown', detail);
    }
    const { posture, reasons } = await this.context.ask(fleet).devicePosture({ id: device });
    this.posture = { subject: `device/${device}`, value: posture };
    if (posture === 'compliant') return;
    const detail =
      posture === 'unknown'
        ? `The posture of device ${device} is unknown.`
        : `Device ${device} is not compliant.`;
    throw new Denial(`posture_${posture}`, detail, { reasons });
  }

  /**
   * Has the policy decide on the `intent`, the call's action and resource. Throws `Denial` unless
   * it allows the call. `evaluate` is either `decide`, which stores the decision, or `prepare`,
   * which can return an allow's audit event for the hold to store. Both get a callback to take the
   * hold early.
   */
  private async decide(intent: Intent, evaluate: typeof prepare): Promise<Decision> {
    const { id, gateway, context } = this;
    const { approval, mandate, round } = intent;
    const input = {
      ...this.decisionRequest(intent),
      ...(approval && { approval }),
      ...(mandate && !approval && { mandate }),
      ...(round !== undefined && { round }),
      awaitsHold: this.items.length > 0,
    };
    const {
      pending: _,
      isFollowUp: __,
      exceptable,
      event,
      ...decision
    } = await evaluate(context.ask, input, {
      idempotency: () => ({
        principal: `gateway:${gateway}`,
        call: `admission ${id}`,
        bodyHmac: hash('sha256', JSON.stringify([this.request.credential, intent])),
      }),
      hold: () => this.hold(),
    });
    this.unstoredAllowEvent = event;
    if (decision.decision === 'allow') return decision;
    // A concurrent call may have used the approval since the hold was taken.
    if (this.isHeld) await release(context.ask, { gateway, id });
    const isPending = decision.decision !== 'deny' || decision.reasons.includes('approval_pending');
    const code = isPending ? 'approval_pending' : 'policy_denied';
    const message =
      exceptable && messageWithLink(decision.message, exceptable, context.signIn.settings.origin);
    throw new Denial(code, decision.reasons.join(', '), {
      decision: { ...decision, ...(message && { message }) },
    });
  }

  /**
   * Decides again after a failed hold, and stores the decision on its own. A gateway that fails
   * open on budgets will forward the call, so the audit log must have the allow. The failed hold
   * may have been committed nevertheless, so a denial releases it.
   *
   * Resolves to true once the decision is stored. If that takes past the hold's deadline, it
   * resolves to false and continues in the background.
   */
  private decideWithoutHold(intent: Intent, deadlineMs: number): Promise<boolean> {
    const { id, gateway, context } = this;
    const deciding = this.decide(intent, decide).catch(async (error: unknown) => {
      if (error instanceof Denial) await release(context.ask, { gateway, id }).catch(() => false);
      throw error;
    });
    const waitMs = Math.max(DECISION_WAIT_MIN_MS, deadlineMs - context.clock.monotonicMs());
    return Promise.race([
      deciding.then(() => true),
      delay(context.clock, waitMs).then(() => false),
    ]);
  }

  /** Returns the indexes of the listed resources that the caller may not use. */
  private async listDenied({ action, resources }: NonNullable<AdmissionRequest['list']>) {
    const [resource = { type: '', id: '' }] = resources;
    const byPolicy = await listDenied(this.context.ask, {
      ...this.decisionRequest({ action, resource }),
      resources,
    });
    const denied = new Set(byPolicy);
    return resources.flatMap((one, at) => (denied.has(at) || this.modelDenial(one) ? at : []));
  }

  /**
   * Builds the policy request. Passing arguments, even empty ones, lets the server find the
   * approval of an identical call.
   */
  private decisionRequest(intent: Intent): Decide {
    const { identified, credential } = this.identity;
    const { agent, user = '' } = identified.caller;
    const principal =
      agent === undefined ? { type: 'User', id: user } : { type: 'Agent', id: agent };
    const resource = { type: intent.resource.type, id: this.resourceId(intent) };
    const parsedArguments =
      intent.arguments === undefined ? {} : parseJsonBody(Buffer.from(intent.arguments));
    if (!isRecord(parsedArguments))
      throw new Denial('validation_failed', 'arguments must be a JSON object.');
    const request = canonicalRequest({ principal, action: intent.action, resource });
    const { aliases } = intent.resource;
    return {
      request: aliases === undefined ? request : { ...request, aliases },
      caller: { type: 'gateway', id: this.gateway },
      credential,
      arguments: checkedArguments(parsedArguments as JsonObject),
      ...(this.posture && { posture: this.posture }),
    };
  }

  private resourceId(intent: Intent): string {
    return resourceIdOf({ ...intent, credential: this.request.credential });
  }

  /**
   * Takes the hold, unless it is already taken or no budget applies. Throws `Denial` for a full
   * budget.
   */
  private async hold(): Promise<void> {
    const { id, gateway, items } = this;
    if (this.isHeld || items.length === 0) return;
    const ttlMs = (this.request.hold?.ttlSeconds ?? HOLD_TTL_SECONDS) * 1_000;
    const metered = this.request.hold?.metered ? 'start' : undefined;
    const { prompt, withUsage, likely } = this.request.hold ?? {};
    const terms = { metered, likely: metered && likely, prompt, withUsage, waits: true } as const;
    const hold = { gateway, id, items, ttlMs, ...terms };
    const holdResult = await this.context
      .ask(budgets)
      .hold({ decision: this.unstoredAllowEvent, ...hold });
    this.isHeld = holdResult.allowed;
    if (holdResult.allowed) {
      const { amounts } = holdResult;
      if (amounts) this.items = items.map((item, at) => ({ ...item, amount: amounts[at] ?? 0 }));
      this.usage = holdResult.usage?.map(withResetAt);
      return;
    }
    const refusedBy = holdResult.refusedBy.map(withResetAt);
    throw new Denial('budget_exhausted', 'A budget is full.', { items, refusedBy });
  }
}

function withResetAt<Status extends { readonly resetAtMs: number | null }>(status: Status) {
  const { resetAtMs, ...rest } = status;
  return resetAtMs === null ? rest : { ...rest, resetAt: timeText(resetAtMs) as string };
}
