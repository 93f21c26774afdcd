/**
 * The model routes below `/v1`. `serve` takes each call through these stages, whose types are in
 * `call-stages.ts`:
 * 1. Authenticate the caller, and read the body.
 * 2. Route: resolve the model's name, and any release's variant.
 * 3. Find the call's session and prompt, and hide or collect its secrets.
 * 4. Prepare: validate the request, and list the providers that can serve it.
 * 5. Admit: have the policy decide, and hold the cost on the caller's budgets.
 * 6. Forward the call, relay the response and settle its cost (`Forwarder`).
 *
 * A stage can throw a `Rejection`. The call is then reported with what is known so far. Its `Pass`
 * ends it early if a kill covers the caller, or any target that was added with `pass.watch`.
 */

import type { IncomingMessage } from 'node:http';
import { MODEL_ACTION } from '#policy/request/gateway-actions.js';
import { versionRejection } from '../admission/client-versions.js';
import { GATEWAY_AUDIENCE } from '../admission/credentials.js';
import { needsBalances } from '../admission/outage-decision.js';
import { APPROVAL_HEADER } from '../admission/rejections.js';
import { forApi, type Model } from '../config/model.js';
import { Rejection } from '../errors.js';
import { setBudgetHeaders } from '../http/budget-headers.js';
import { clientSession } from '../http/client-session.js';
import { adapterOf } from '../http/coding-agents.js';
import { presentedBy } from '../http/headers.js';
import type { Handler } from '../http/listener.js';
import { ParseTurns } from '../http/parse-turns.js';
import { isAllowed, modelRejection } from './allowed-models.js';
import { reportCall } from './call-report.js';
import type {
  AdmittedCall,
  AuthenticatedCall,
  ModelCall,
  ReceivedCall,
  RoutedCall,
  SessionCall,
} from './call-stages.js';
import { NO_CHARGE } from './cost/charge.js';
import { Meter } from './cost/meter.js';
import { firstHold, settle } from './cost/spending.js';
import { ENDPOINTS } from './endpoints.js';
import { listModels } from './model-list.js';
import { needsDecision, resourceOf } from './model-resource.js';
import { servesSearchRoute, withCapableProviders } from './providers/capable-providers.js';
import { Failover } from './providers/failover.js';
import { Forwarder } from './providers/forwarder.js';
import { ReleaseCall } from './releases/releases.js';
import { CallBody } from './request/call-body.js';
import { requireStoredThread } from './request/history.js';
import { modelOf, prepareRequest } from './request/model-request.js';
import { checkStoredAccess, lookupRejection, ownerOf } from './request/stored-access.js';
import type { Lookup } from './request/stored-owners.js';
import type { ModelRoutesOptions } from './route-options.js';

export class ModelRoutes {
  private readonly forwarder: Forwarder;
  private readonly turns: ParseTurns;

  constructor(private readonly options: ModelRoutesOptions) {
    this.forwarder = new Forwarder(options);
    this.turns = new ParseTurns(options.clock);
  }

  routes(): [string, Handler][] {
    const { config, clock } = this.options;
    const canSearch = servesSearchRoute(config.models.declared);
    const served = ENDPOINTS.filter(({ name }) => canSearch || name !== 'search');
    const calls = served.flatMap((endpoint) => {
      const handler: Handler = async (request, response) => {
        const models = config.models.at(clock.wallMs());
        await this.serve({ endpoint, request, response, models, startMs: clock.monotonicMs() });
      };
      // Vercel's SDK adds no `/v1` to the base URL that Anthropic's own clients use.
      const prefixes = endpoint.name === 'messages' ? ['/v1', ''] : ['/v1'];
      return prefixes.map((prefix): [string, Handler] => [
        `POST ${prefix}${endpoint.path}`,
        handler,
      ]);
    });
    const list: Handler = (request, response) => listModels(this.options, request, response);
    return [...calls, ['GET /v1/models', list], ['GET /v1/models/*', list]];
  }

  close(): Promise<void> {
    return this.forwarder.close();
  }

  private async serve(received: ReceivedCall): Promise<void> {
    const { admission, buffers, owners, secrets } = this.options;
    const { request } = received;
    let latest: ModelCall = received;
    // Notes each stage that the call completes, so that a failure is reported with the latest.
    const reach = <Stage extends ModelCall>(stage: Stage): Stage => {
      latest = stage;
      return stage;
    };
    try {
      const pass = await admission.open(presentedBy(request, GATEWAY_AUDIENCE));
      const authenticated = reach({ pass, ...received });
      const firstSync = secrets.fingerprints.firstSync();
      if (firstSync !== undefined) await firstSync;
      pass.throwIfEnded();
      const body = await this.readBody(authenticated);
      if (body !== undefined) {
        const routed = reach(this.route(authenticated, body));
        pass.watch(this.options.config.models.aliases.killTargets(routed.model));
        const inSession = reach(this.joinSession(routed, body));
        const found = secrets.handle(this.options, pass, clientSession(request), body);
        const failover = this.prepare(inSession, body);
        // The lookup of stored IDs runs during the admission, so that it adds no delay.
        const asking = owners.lookUp(failover.request.namedIds, ownerOf(pass));
        const admitted = reach(await this.admit(inSession, failover));
        // The model's next tool call must already be guarded.
        const unguarded = found && (await found.guardRejection(admitted.grant));
        if (this.begin(admitted, asking && (await asking), unguarded)) {
          const recipients: string[] = [];
          reach(await this.forwarder.forward(admitted, body, recipients));
          found?.report(recipients);
        }
      }
      if (latest.result?.rejection !== undefined) throw latest.result.rejection;
      reportCall(this.options, latest, undefined);
    } catch (error) {
      if (error instanceof Rejection) reportCall(this.options, latest, error);
      throw error;
    } finally {
      if (latest.pass !== undefined) {
        admission.release(latest.pass);
        buffers.free(latest.pass);
      }
    }
  }

  /** Reads the body. It is separate from `serve`, whose variables would keep the bytes alive. */
  private async readBody(call: AuthenticatedCall): Promise<CallBody | undefined> {
    const { buffers, limits } = this.options;
    const bytes = await buffers.read(call.request, call.response, call.pass, limits.modelBodyBytes);
    const turn = bytes && this.turns.wait(call.pass.owner);
    if (turn !== undefined) await turn;
    return bytes && new CallBody(bytes);
  }

  /** Resolves the model. If it has a release (an experiment or rollout), that picks the variant. */
  private route(call: AuthenticatedCall, body: CallBody): RoutedCall {
    const { pass, endpoint } = call;
    const modelNamed = (name: unknown) => modelOf(name, endpoint, call.models);
    const requested = modelNamed(body.parsed.decoded('model'));
    if (requested.release === undefined) {
      return { requested, model: requested, release: undefined, ...call };
    }
    // Killing the name that clients request stops all of its variants.
    pass.watch([{ kind: 'model', id: requested.name }]);
    const release = new ReleaseCall(this.options, call, pass.caller);
    const model =
      release.choose(requested.release, modelNamed, (one) => isAllowed(pass, one)) ?? requested;
    return { requested, model, release, ...call };
  }

  private joinSession(call: RoutedCall, { parsed }: CallBody): SessionCall {
    const { hooks, state } = this.options;
    const { pass, model, request } = call;
    const { identity } = pass.identified;
    const session = clientSession(request);
    // A search quotes a part of the conversation, but is not a turn of it.
    if (call.endpoint.tool === undefined) hooks.observe(pass.caller, session, parsed);
    const prompt = state.prompts.rootOf(identity, request, parsed);
    return { session: `${identity}\n${model.name}\n${session ?? ''}`, prompt, ...call };
  }

  /** Validates the request, and lists the providers that can serve it. */
  private prepare(call: SessionCall, source: CallBody): Failover {
    const { config, state, admission } = this.options;
    const { endpoint, pass, requested, model } = call;
    const modelNamed = (name: string) => modelOf(name, endpoint, call.models);
    requireStoredThread(source.parsed, model, state.stored);
    const routed = withCapableProviders(model, endpoint, source.parsed);
    const sticky = clientSession(call.request) && routed.candidates && call.session;
    const caller = pass.owner;
    const { repeatsReasoning } = adapterOf(call.request) ?? {};
    const allows = (candidate: Model): boolean => isAllowed(pass, candidate);
    const host = { state, admission, clock: this.options.clock, caller, allows };
    const failover = new Failover(host, routed, sticky, (candidate) => {
      const body = source.take();
      if (model.name !== requested.name && !candidate.providerModel) body.set('model', model.name);
      const reader = `${caller}\n${candidate.provider.name}`;
      const reasoningMark =
        repeatsReasoning && model.candidates && state.reasoning.omit(body, reader);
      const ready = prepareRequest(body, endpoint, candidate, { stored: state.stored, modelNamed });
      return reasoningMark ? { ...ready, reasoningMark } : ready;
    });
    checkStoredAccess(failover.request, pass, state.stored);
    for (const id of failover.request.otherModels) {
      const other = config.models.get(id);
      pass.watch([
        { kind: 'model', id },
        ...(other ? config.models.aliases.killTargets(forApi(other, endpoint.dialect)) : []),
      ]);
    }
    pass.watch(failover.blockingTargets);
    return failover;
  }

  /**
   * Checks the caller's model lists, has the policy decide on each other model that the request
   * names, and then requests the decision and the budget hold for the call itself.
   */
  private async admit(call: SessionCall, failover: Failover): Promise<AdmittedCall> {
    const { pass, model, prompt } = call;
    const { request } = failover;
    const { admission, config } = this.options;
    const approval = (call.request.headers[APPROVAL_HEADER] as string | undefined) || undefined;
    if (modelRejection(call, request) !== undefined) {
      // The lists are from the caller's last admission, and may have changed since.
      await admission.admit(pass, {});
      const rejection = modelRejection(call, request);
      if (rejection !== undefined) throw rejection;
    }
    const isDecided = needsDecision(config, pass);
    for (const written of isDecided ? request.otherModels : []) {
      const other = config.models.get(written);
      const served = other && forApi(other, call.endpoint.dialect);
      const resource = served ? resourceOf(config, served) : { type: 'Model', id: written };
      await admission.admit(pass, {
        decision: { action: MODEL_ACTION, resource },
        appliesModelLists: true,
      });
    }
    const isMetered = config.holds === 'metered';
    const { held, hold } = firstHold(request, model.candidates, config);
    const resource = resourceOf(config, model);
    const withUsage =
      showsBudgets(call.request) || needsBalances(config.onOutage, pass.identified) || undefined;
    const needs = {
      appliesModelLists: true,
      decision: isDecided ? { action: MODEL_ACTION, resource, approval } : undefined,
      hold: hold && { aliases: resource.aliases, prompt, withUsage, ...hold },
    };
    const grant = await admission.admitOrWait(pass, needs, () => !call.response.destroyed);
    if (!isDecided && needsDecision(config, pass)) {
      // The schema has gained the action since the caller's last admission.
      settle(this.options.budgets, grant, NO_CHARGE);
      return this.admit(call, failover);
    }
    const last = this.options.state.lastCalls.get(call.session);
    const cachedShare = last === undefined ? 0 : last.cachedTokens / last.inputTokens;
    // Without a session, the previous call may belong to another conversation.
    const continued = clientSession(call.request) === undefined ? undefined : last;
    const meter = new Meter(this.options, { pass, grant, held, isMetered, cachedShare, continued });
    return { failover, grant, meter, ...call };
  }

  /** Chooses the first provider, and returns whether to forward. If not, it releases the hold. */
  private begin(
    call: AdmittedCall,
    lookup: Lookup | undefined,
    unguarded: Rejection | undefined,
  ): boolean {
    const { request, response, pass, grant, failover } = call;
    const { budgets } = this.options;
    const excluded =
      versionRejection(request, grant) ??
      modelRejection(call, failover.request) ??
      lookupRejection(lookup, failover.request, grant) ??
      unguarded;
    if (excluded !== undefined) {
      settle(budgets, grant, NO_CHARGE);
      throw excluded;
    }
    if (showsBudgets(request) && grant.usage) setBudgetHeaders(response, grant.usage);
    failover.first();
    pass.endIfKilled(failover.targets);
    // The admission may have brought new model lists. If they exclude every provider, `failover`
    // still has its earlier choice, which must be rejected here.
    const unlisted = modelRejection(call, failover.request, failover.request.model);
    if (unlisted !== undefined) pass.end(unlisted);
    if (!pass.hasEnded && !response.destroyed) return true;
    settle(budgets, grant, NO_CHARGE);
    pass.throwIfEnded();
    return false;
  }
}

function showsBudgets(request: IncomingMessage): boolean {
  const adapter = adapterOf(request);
  return adapter?.readsBudgetHeaders?.(request.headers) ?? adapter?.budgetHeaders !== undefined;
}
