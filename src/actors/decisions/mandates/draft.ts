/**
 * Registers, revokes and redeems mandates (approvals that are signed in advance) within one write
 * batch of the decisions actor. A request redeems one in two steps: `check` decides whether the
 * mandate covers it, and `consume` counts the use once the decision is recorded.
 */

import type { Json, JsonObject } from '#audit/format/canonical-json.js';
import type { Party } from '#audit/format/event.js';
import type { Info } from '#http/schema/info.js';
import type { PolicyRequest } from '#policy/request/request.js';
import { problemError } from '#runtime/problem.js';
import { eventTime } from '#storage/writes/audit-event-kinds.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import { userIn } from '../../directory/views/state.js';
import type { MandateCaller, MandateInfo, RegisterMandate, RevokeMandate } from './contract.js';
import { mandateProblems } from './problems.js';
import type { registeredMandate } from './schemas.js';
import {
  blockOf,
  MANDATE_KEPT_MS,
  type Mandate,
  mandateBody,
  mandateInfo,
  mandateKey,
  mandateOf,
  type Standing,
  statusOf,
  warningsOf,
} from './state.js';

/** How far `iat` may be from the storage clock, in either direction. */
const REGISTER_WITHIN_MS = 5 * 60_000;

export interface Redemption {
  readonly id: string;
  readonly request: PolicyRequest;
  /** The user that the agent acts for, according to its token. */
  readonly user: string | undefined;
  /** The mandate does not apply if any of these was killed since its registration. */
  readonly parties: readonly Party[];
  /** The users behind the request. A mandate that one of them signed does not apply. */
  readonly requesters: () => readonly string[];
  /** Whether this repeats a redemption that is already counted. */
  readonly isRetry: boolean;
}

export interface MandateUse {
  readonly mandate: Mandate;
  readonly amount: number;
}

/** Each changed mandate is written once per batch, however often it is redeemed. */
export class MandatesDraft {
  private readonly changed = new Map<string, Mandate>();

  constructor(
    private readonly standing: Standing,
    private readonly unit: OpenUnitOfWork,
  ) {}

  register(input: RegisterMandate): Info<typeof registeredMandate> {
    const { terms, by } = input;
    const { id, signer, agent, budget } = terms;
    const { state, nowMs } = this.standing;
    this.requireSigner(input, signer);
    const before = this.find(id);
    if (before?.digest === terms.digest) return { id, ref: before.ref };
    if (before !== undefined) throw problemError(mandateProblems.mandate_conflict);
    const { generation } = userIn(state.directory, signer);
    const mandate = { ...terms, registeredAtMs: nowMs, generation, used: 0, spent: 0 };
    const fault = this.faultOf(mandate);
    if (fault !== undefined) throw problemError(mandateProblems.mandate_invalid, fault);
    const ref = this.unit.evidence.record({
      kind: 'mandate.registered',
      by,
      data: {
        mandate: id,
        signer,
        publicKey: terms.key,
        digest: terms.digest,
        principal: { ...agent },
        user: terms.user ?? null,
        actions: terms.actions,
        resources: terms.resources.map((resource) => ({ ...resource })),
        uses: terms.uses,
        budget: budget ?? null,
        expiresAt: eventTime(terms.expiresAtMs),
      },
    });
    this.changed.set(id, { ...mandate, ref });
    const warnings = warningsOf({ ...mandate, ref }, this.standing);
    return { id, ref, ...(warnings.length > 0 && { warnings }) };
  }

  revoke(input: RevokeMandate): MandateInfo {
    const { id, reason, by } = input;
    const mandate = this.find(id);
    if (mandate === undefined) throw problemError(mandateProblems.mandate_unknown);
    this.requireSigner(input, mandate.signer);
    if (mandate.revoked !== undefined) return mandateInfo(mandate, this.standing);
    const { evidence } = this.unit;
    const data = { mandate: id, signer: mandate.signer, reason };
    const ref = evidence.record({ kind: 'mandate.revoked', by, data });
    const revoked = {
      by: by.id,
      reason: evidence.mask('reason', reason),
      atMs: this.standing.nowMs,
      ref,
    };
    this.changed.set(id, { ...mandate, revoked });
    return mandateInfo({ ...mandate, revoked }, this.standing);
  }

  /**
   * The mandate and the amount to charge if it allows the request, or else a reason code. Changes
   * nothing.
   */
  check({ id, request, user, parties, requesters, isRetry }: Redemption): MandateUse | string {
    const { state } = this.standing;
    const mandate = this.find(id);
    if (mandate === undefined) return 'mandate_unknown';
    // Check the scope first, so that other agents learn nothing about the mandate's status.
    const isForUser = !mandate.user || state.links.namesOf(mandate.user).includes(user ?? '');
    if (!isSame(mandate.agent, request.principal) || !isForUser) return 'mandate_out_of_scope';
    const status = statusOf(mandate, this.standing, isRetry);
    if (status !== 'active') return `mandate_${status}`;
    const { budget, actions, resources } = mandate;
    const amount = budget === undefined ? 0 : amountIn(request.context ?? {}, budget.field);
    const isCovered =
      this.covers(actions, request.action) &&
      resources.some((one) => isSame(one, request.resource));
    if (!isCovered || amount === undefined) return 'mandate_out_of_scope';
    const names = state.links.namesOf(mandate.signer);
    if (requesters().some((user) => names.includes(user))) return 'mandate_own';
    if (state.pastKills.hasAnySince(mandate.registeredAtMs, parties)) return 'mandate_before_kill';
    const exceedsBudget = !isRetry && budget !== undefined && amount > budget.limit - mandate.spent;
    return exceedsBudget ? 'mandate_exhausted' : { mandate, amount };
  }

  consume({ mandate, amount }: MandateUse): void {
    const { id, used, spent } = mandate;
    this.changed.set(id, { ...mandate, used: used + 1, spent: spent + amount });
  }

  /** Writes the changed mandates. Call it after the batch's last write. */
  store(): void {
    for (const [id, mandate] of this.changed) {
      const keptUntilMs = mandate.expiresAtMs + MANDATE_KEPT_MS;
      this.unit.putDocument(mandateKey(id), mandateBody(mandate), keptUntilMs);
    }
  }

  /** Whether `actions` includes the action under its short or its full name. */
  private covers(actions: readonly string[], action: string): boolean {
    if (actions.includes(action)) return true;
    const { policy } = this.standing;
    const key = policy?.actionKey(action);
    return key !== undefined && actions.some((one) => policy?.actionKey(one) === key);
  }

  /** Returns why a mandate cannot be registered now, or undefined if it can. */
  private faultOf(mandate: Omit<Mandate, 'ref'>): string | undefined {
    const { nowMs } = this.standing;
    if (Math.abs(nowMs - mandate.issuedAtMs) > REGISTER_WITHIN_MS) {
      return 'A mandate must be registered within five minutes of iat. Check the signer’s clock.';
    }
    if (nowMs >= mandate.expiresAtMs) return 'The mandate has already expired.';
    const blocked = blockOf(mandate, this.standing);
    if (blocked === 'killed') return 'The signer, the agent or the mandate has been killed.';
    return blocked && 'The signer is deprovisioned.';
  }

  private requireSigner({ onlySigner }: MandateCaller, signer: string): void {
    if (onlySigner === undefined || this.standing.state.links.namesOf(signer).includes(onlySigner))
      return;
    throw problemError(mandateProblems.mandate_not_own);
  }

  private find(id: string): Mandate | undefined {
    const changed = this.changed.get(id);
    if (changed !== undefined) return changed;
    const body = this.unit.document(mandateKey(id));
    return body === undefined ? undefined : mandateOf(body);
  }
}

function isSame(one: Party, other: Party): boolean {
  return one.type === other.type && one.id === other.id;
}

/** The non-negative integer under that name or dotted path. */
function amountIn(context: JsonObject, field: string): number | undefined {
  let value: Json | undefined = context;
  for (const name of Object.hasOwn(context, field) ? [field] : field.split('.')) {
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, name))
      return undefined;
    value = (value as JsonObject)[name];
  }
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0 ? value : undefined;
}
