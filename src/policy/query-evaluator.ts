/** Has the Cedar engine evaluate one query, and turns its response into a verdict. */

import { BoundedCache } from '#runtime/collections/bounded-cache.js';
import type { PolicyVerdict } from './alias-rules.js';
import type { Reach } from './analysis/reachability.js';
import {
  EngineCrash,
  EngineMissing,
  type RestartingEngine,
  SCHEMA_NAME,
} from './engine/restarting-engine.js';
import { idIn } from './engine/slices.js';
import { SHAPES_MAX, shapeOf } from './engine/validation-cache.js';
import { entityKey } from './entity-uid.js';
import type { PolicyQuery } from './request/policy-query.js';
import { CONFIRMATION_REQUIRED } from './request/request.js';
import type { RequestEntities } from './request/request-entities.js';
import { RequestFaults, withoutValues } from './request/request-errors.js';
import type { ReadyPolicy } from './validation/check-policy.js';

/** In characters. */
export const REASON_MAX = 512;
/** For a directory that has only settings files. */
const NO_POLICY: PolicyVerdict = { decision: 'deny', reasons: ['no_policy'] };
const ENGINE_CRASHED = deniedFor('the request crashed the policy engine');
export const ENGINE_MISSING = deniedFor('the policy engine is restarting');

/** The space distinguishes this reason from a policy ID. */
function deniedFor(why: string): PolicyVerdict {
  return { decision: 'deny', reasons: [`evaluation_failed: ${why}`] };
}

export class QueryEvaluator {
  /** Request shapes that have passed schema validation. */
  private readonly shapes = new BoundedCache<string, true>(SHAPES_MAX);
  private readonly faults: RequestFaults;

  constructor(
    private readonly cedar: RestartingEngine,
    private readonly ready: ReadyPolicy,
    private readonly entities: RequestEntities,
  ) {
    this.faults = new RequestFaults(ready.schema);
  }

  /** Undefined while the engine restarts. That result must not be cached. */
  tryEvaluate(query: PolicyQuery): PolicyVerdict | undefined {
    try {
      return this.evaluate(query);
    } catch (error) {
      if (error instanceof EngineMissing) return undefined;
      // Cached, because the same request would crash the next engine too.
      if (error instanceof EngineCrash) return ENGINE_CRASHED;
      throw error;
    }
  }

  private evaluate(query: PolicyQuery): PolicyVerdict {
    if (this.ready.policies.length === 0) return NO_POLICY;
    const { principal, action, resource, context } = query;
    if (principal.id === resource.id && this.entities.setsPrincipalAttributes(query)) {
      return { decision: 'deny', reasons: ['request_invalid: attributes of the principal'] };
    }
    const missing = this.entities.missing(query);
    if (missing !== undefined) {
      return { decision: 'deny', reasons: [`request_invalid: there is no ${missing}`] };
    }
    const slice = this.cedar.sliceOf(this.entities.marksOf(query), query.ignored);
    const entities = this.entities.forEngine(query, slice.reach);
    const shape = entities.length === 0 ? this.shapeOf(query, slice.reach) : undefined;
    const isKnown = shape !== undefined && this.shapes.has(shape);
    const result = this.cedar.statefulIsAuthorized({
      principal: { ...principal },
      action: { ...action },
      resource: { ...resource },
      context: context as Record<string, never>,
      entities,
      preparsedPolicySetId: slice.name,
      ...(isKnown
        ? { validateRequest: false }
        : { preparsedSchemaName: SCHEMA_NAME, validateRequest: true }),
    });
    if (result.type === 'failure') {
      const attrs = this.entities.withGrants(
        query,
        resource,
        this.entities.attrsOf(query)(entityKey(resource)),
      );
      const why =
        this.faults.of({ ...query, attrs }) ??
        result.errors.map(({ message }) => withoutValues(message)).join('; ');
      return { decision: 'deny', reasons: [`request_invalid: ${why}`.slice(0, REASON_MAX)] };
    }
    if (shape !== undefined && !isKnown) this.shapes.set(shape, true);
    const { decision, diagnostics } = result.response;
    // A forbid that could not be evaluated would otherwise count as one that does not apply.
    const failed = diagnostics.errors.map(
      ({ policyId }) => `evaluation_failed:${idIn(slice, policyId)}`,
    );
    if (failed.length > 0) return { decision: 'deny', reasons: failed.sort() };
    const reasons = diagnostics.reason.map((place) => idIn(slice, place)).sort();
    if (decision === 'deny') {
      return { decision, reasons: reasons.length === 0 ? ['no_policy_permits'] : reasons };
    }
    const binding = reasons.filter((id) => !query.excepted?.includes(id));
    const needingApproval = binding.filter((id) => this.ready.approvals.has(id));
    if (needingApproval.length > 0) return { decision: 'needs_approval', reasons: needingApproval };
    const unconfirmed = binding.filter((id) => this.ready.confirmations.has(id));
    if (unconfirmed.length === 0) return { decision: 'allow', reasons };
    // Reported as a denial, so that a client that cannot prompt its user needs no special case.
    return { decision: 'deny', reasons: [CONFIRMATION_REQUIRED, ...unconfirmed] };
  }

  /** Undefined if the engine needs the schema, which also defines action groups. */
  private shapeOf(
    { principal, action, resource, context }: PolicyQuery,
    { named }: Reach,
  ): string | undefined {
    const { plainContexts, groups } = this.ready.actions;
    const name = entityKey(action);
    if (!plainContexts.has(name) || groups.has(name)) return undefined;
    if (named.some((uid) => groups.has(entityKey(uid)))) return undefined;
    const shape = shapeOf(context);
    if (shape === undefined) return undefined;
    return JSON.stringify([principal.type, name, resource.type, shape]);
  }
}
