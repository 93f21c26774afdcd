/**
 * Has the Cedar engine evaluate one query (a request plus what the server knows), and turns the
 * response into a verdict. The engine gets only a slice: the policies whose scope can match.
 *
 * Cedar knows only allow and deny. If a matching permit has `@approval` or `@confirm`, an allow
 * becomes `needs_approval` or `confirm`. Any error of the evaluation is a denial.
 */

import { BoundedCache } from '#runtime/collections/bounded-cache.js';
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
import type { RequestEntities } from './request/request-entities.js';
import { RequestFaults, withoutValues } from './request/request-errors.js';
import type { ReadyPolicy } from './validation/check-policy.js';
import { denied, invalidRequest, type Result, type Verdict } from './verdict.js';

/** The verdict for a directory that has only settings files. */
const NO_POLICY = denied({ code: 'no_policy' });
const ENGINE_CRASHED = denied({
  code: 'engine_failed',
  detail: 'the request crashed the policy engine',
});
export const ENGINE_MISSING = denied({
  code: 'engine_failed',
  detail: 'the policy engine is restarting',
});

export class QueryEvaluator {
  /**
   * The shapes (types and field names, without values) of requests that have passed schema
   * validation. Another request of the same shape skips it.
   */
  private readonly shapes = new BoundedCache<string, true>(SHAPES_MAX);
  private readonly faults: RequestFaults;

  constructor(
    private readonly cedar: RestartingEngine,
    private readonly ready: ReadyPolicy,
    private readonly entities: RequestEntities,
  ) {
    this.faults = new RequestFaults(ready.schema);
  }

  /**
   * Returns the verdict, or undefined while the engine restarts. That result must not be cached.
   */
  tryEvaluate(query: PolicyQuery): Verdict | undefined {
    try {
      return this.evaluate(query);
    } catch (error) {
      if (error instanceof EngineMissing) return undefined;
      // Cached, because the same request would crash the next engine too.
      if (error instanceof EngineCrash) return ENGINE_CRASHED;
      throw error;
    }
  }

  private evaluate(query: PolicyQuery): Verdict {
    if (this.ready.policies.length === 0) return NO_POLICY;
    const { principal, action, resource, context } = query;
    if (principal.id === resource.id && this.entities.setsPrincipalAttributes(query)) {
      return invalidRequest('attributes of the principal');
    }
    const missing = this.entities.missing(query);
    if (missing !== undefined) {
      return denied({ code: 'request_invalid', detail: `there is no ${missing}` });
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
      return invalidRequest(why);
    }
    if (shape !== undefined && !isKnown) this.shapes.set(shape, true);
    const { decision, diagnostics } = result.response;
    // A forbid that could not be evaluated would otherwise count as one that does not apply.
    const failed = diagnostics.errors.map(({ policyId }) => idIn(slice, policyId));
    if (failed.length > 0) return denied({ code: 'rules_failed', rules: failed.sort() });
    const rules = diagnostics.reason.map((place) => idIn(slice, place)).sort();
    if (decision === 'deny') {
      return rules.length > 0 ? this.byRules('deny', rules) : denied({ code: 'no_policy_permits' });
    }
    const withoutExcepted = rules.filter((id) => !query.excepted?.includes(id));
    const needingApproval = withoutExcepted.filter((id) => this.ready.approvals.has(id));
    if (needingApproval.length > 0) return this.byRules('needs_approval', needingApproval);
    const unconfirmed = withoutExcepted.filter((id) => this.ready.confirmations.has(id));
    if (unconfirmed.length > 0) return this.byRules('confirm', unconfirmed);
    return this.byRules('allow', rules);
  }

  private byRules(result: Result, rules: readonly string[]): Verdict {
    const messages = rules.map((id) => this.ready.messages.get(id));
    return { result, rules, message: messages.find((text) => text !== undefined) };
  }

  /**
   * Returns the query's key in the validation cache. Undefined if the engine needs the schema,
   * which also defines action groups.
   */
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
