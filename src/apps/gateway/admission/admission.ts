/**
 * Decides whether a model call, MCP message or tunnel may proceed, by asking a Halos server, and
 * ends running calls that no longer may. Every route uses it in three steps:
 * 1. `open` authenticates the caller before the body is read, and returns a `Pass`, which tracks
 *    the running call.
 * 2. `admit` has the server decide on the call and hold its cost on the caller's budgets. While no
 *    server responds, the `onOutage` settings decide instead.
 * 3. `release` stops tracking the call.
 *
 * Until then, a kill, a revocation, a timeout or shutdown ends the pass, and with it the call. A
 * hold is an amount that is reserved on a budget until the call's real cost is known.
 */

import type { Admissions } from '#client/admissions/admission-client.js';
import type {
  AdmissionRequest,
  Admitted,
  Identified,
  NotAdmitted,
  Resource,
} from '#client/admissions/admission-types.js';
import {
  followKillList,
  type GatewayProcess,
  type HoldItem,
  type KillList,
  type KillListEvent,
} from '#client/gateway.js';
import type { ServerCalls } from '#client/transport/server-calls.js';
import { isCodingAgent } from '#coding-agents/names.js';
import type { Log } from '#runtime/log/log.js';
import type { Random } from '#runtime/random.js';
import type { Clock } from '#runtime/time/clock.js';
import type { GatewayConfig } from '../config/config.js';
import { Rejection } from '../errors.js';
import type { Limits } from '../limits.js';
import { AllowedModels } from './allowed-models.js';
import { Balances } from './balances.js';
import {
  AcceptedCredentials,
  deviceRejection,
  GATEWAY_AUDIENCE,
  keyOf,
  type Presented,
  requireWellFormed,
} from './credentials.js';
import { KillRejections } from './kills.js';
import { ObserveMode, REPEATABLE_MS } from './observe-mode.js';
import { decideDuringOutage, needsBalances } from './outage-decision.js';
import { OutageReports } from './outage-reports.js';
import { OutageWatch } from './outage-watch.js';
import { Pass } from './pass.js';
import { BudgetBusy, rejectionOf, rejectsCredential } from './rejections.js';
import { type PassGroup, RunningPasses } from './running-passes.js';
import { WaitingCalls } from './waiting-calls.js';

const KILL_LIST_AWAITED = 'the kill list is not loaded yet';
const SERVER_AWAITED = 'no server is ready yet';
/** For this long after a credential was last accepted, `open` skips its request to the server. */
const ACCEPTED_MS = 10 * 60_000;
/** The most resources that the server accepts in one `list`. */
const LISTED_MAX = 1_000;

export interface AdmissionOptions {
  readonly urls: readonly string[];
  readonly token: () => Promise<string>;
  readonly client: Admissions;
  /** For the reports and polls that run in the background. */
  readonly calls: ServerCalls;
  readonly process: GatewayProcess;
  readonly config: Pick<
    GatewayConfig,
    'budgets' | 'onOutage' | 'requireAgent' | 'requirePosture' | 'showKillReasons'
  >;
  readonly usageDir: string;
  readonly limits: Limits;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** The checks that a call must pass in addition to authentication. */
export type Needs = Pick<
  AdmissionRequest,
  'decision' | 'hold' | 'list' | 'callerTokenFor' | 'appliesModelLists'
>;

/** An admission. After an outage decision, `unheld` has the items to charge without a hold. */
export type Grant = Admitted & {
  readonly isOutageDecision?: boolean;
  readonly unheld?: readonly HoldItem[];
};

/** Sends an admission request to a route of its own. Never rejects. */
type Send = (request: AdmissionRequest) => Promise<Admitted | NotAdmitted>;

/** The caller that an admission request is for: a `Pass`, or a caller that has none yet. */
interface Requester extends Pick<Pass, 'presented' | 'key'>, Partial<Pick<Pass, 'claims'>> {
  readonly identified: Identified | undefined;
}

/** Follows the kill list from construction until `close`. */
export class Admission {
  readonly outage: OutageWatch;
  readonly kills: KillList;
  readonly waiting: WaitingCalls;
  readonly observeMode: ObserveMode;
  readonly outageReports: OutageReports;
  /** Resolves when the kill list has arrived and a server can admit calls. `close` rejects it. */
  readonly ready: Promise<void>;
  private isReady = false;
  /** What was last known to be left of each budget, which limits spend during an outage. */
  private readonly balances: Balances;
  private readonly killRejections: KillRejections;
  /** The credentials that a server has recently accepted, with their callers. */
  private readonly accepted: AcceptedCredentials;
  private readonly allowed: AllowedModels;
  private readonly calls: RunningPasses;
  private closedBy: Rejection | undefined;
  /** The rechecks that team kills have started. */
  private rechecking: Promise<void> | undefined;

  constructor(private readonly options: AdmissionOptions) {
    const { urls, token, clock, log, limits } = options;
    this.outage = new OutageWatch(urls, clock, log);
    this.outageReports = new OutageReports({ ...options, outage: this.outage });
    this.balances = new Balances(options.client, clock);
    this.waiting = new WaitingCalls(clock, limits);
    this.accepted = new AcceptedCredentials(clock);
    this.kills = followKillList({
      url: urls,
      token,
      onEvent: (event) => this.onKillList(event),
      process: options.process,
      beforeAck: () => this.rechecking,
    });
    this.killRejections = new KillRejections(this.kills, options.config);
    const isAuto = (): boolean => options.config.onOutage.isAuto;
    this.observeMode = new ObserveMode(options.calls, isAuto, clock);
    const mayFailOpen = (): boolean => isAuto() || options.config.onOutage.credentialsMs > 0;
    this.allowed = new AllowedModels(mayFailOpen, clock);
    const recheck = (passes: PassGroup) => this.recheck(passes);
    this.calls = new RunningPasses({ clock, limits, outage: this.outage, recheck });
    this.ready = this.becomeReady();
    // A gateway can stop before anything awaits its readiness.
    this.ready.catch(() => undefined);
  }

  /**
   * Why the gateway is not ready yet. It stays ready in a later outage, where `onOutage` applies.
   */
  get reasonsNotReady(): string[] {
    if (this.isReady) return [];
    return [this.hasKillList ? SERVER_AWAITED : KILL_LIST_AWAITED];
  }

  private get hasKillList(): boolean {
    return this.kills.version >= 0;
  }

  get running(): number {
    return this.calls.passes.size;
  }

  /**
   * Authenticates the caller, and returns a pass, which must be released later. Nothing may be
   * forwarded before `admit`. Throws `Rejection`.
   */
  async open(presented: Presented): Promise<Pass> {
    if (!this.hasKillList) {
      const message = `The gateway is not ready: ${KILL_LIST_AWAITED}.`;
      throw new Rejection('not_ready', message, { 'retry-after': '1' });
    }
    const key = keyOf(presented);
    let identified = this.accepted.find(key, ACCEPTED_MS);
    // A cached credential has passed this check, which decodes a token.
    if (identified === undefined) requireWellFormed(presented, this.options.clock.wallMs());
    const ofDevice = deviceRejection(presented);
    if (ofDevice !== undefined && this.options.config.requireAgent) throw ofDevice;
    // The server is asked again before a cached fact rejects the caller, who may have left a killed
    // team, for example.
    if (
      identified === undefined ||
      (ofDevice !== undefined && this.requiresAgent(identified)) ||
      identified.watch.some(({ kind, id }) => this.kills.find(kind, id))
    ) {
      identified = await this.request({ presented, key, identified }, {});
    }
    if (ofDevice !== undefined && this.requiresAgent(identified)) throw ofDevice;
    if (this.closedBy !== undefined) throw this.closedBy;
    // Checked and registered in one step, so that no kill falls in between.
    const nowMs = this.options.clock.monotonicMs();
    const pass = new Pass(identified, presented, key, nowMs, this.killRejections);
    pass.endIfKilled();
    pass.throwIfEnded();
    this.calls.passes.add(pass);
    return pass;
  }

  /** Has the server check `needs`. Settle the grant's hold exactly once. Throws `Rejection`. */
  async admit(pass: Pass, needs: Needs, send?: Send): Promise<Grant> {
    pass.throwIfEnded();
    const grant = await this.request(pass, needs, send);
    // This also ends the pass for a kill that arrived while the request was in flight.
    pass.identify(grant);
    const ofDevice = this.requiresAgent(grant) ? deviceRejection(pass.presented) : undefined;
    if (ofDevice !== undefined) pass.end(ofDevice);
    pass.checkedAtMs = this.options.clock.monotonicMs();
    if (pass.hasEnded && grant.hold !== undefined) this.options.client.release(grant.hold);
    pass.throwIfEnded();
    return grant;
  }

  /** Like `admit`, but waits while a budget is full for the moment and `isWanted` returns true. */
  async admitOrWait(pass: Pass, needs: Needs, isWanted: () => boolean): Promise<Grant> {
    let busy: BudgetBusy | undefined;
    const attempt = (some: Needs): Promise<Grant | undefined> =>
      this.admit(pass, some).catch((error: unknown) => {
        if (!(error instanceof BudgetBusy)) throw error;
        busy = error;
        return undefined;
      });
    const first = await attempt(needs);
    if (first !== undefined) return first;
    const { appliesModelLists } = needs;
    // Polls leave out the policy decision, because each would add an audit record. It is requested
    // once more when the hold has been granted.
    const poll = () => attempt({ hold: needs.hold, appliesModelLists });
    const blocker = () => (busy as BudgetBusy).item;
    const grant = await this.waiting.until(blocker, pass, isWanted, poll);
    if (grant === undefined) throw busy;
    if (needs.decision === undefined) return grant;
    try {
      return {
        ...grant,
        ...(await this.admit(pass, { decision: needs.decision, appliesModelLists })),
      };
    } catch (error) {
      if (grant.hold !== undefined) this.options.client.release(grant.hold);
      throw error;
    }
  }

  /** Returns the items on which the policy always denies the action to the caller. */
  async alwaysDenied<Item>(
    pass: Pass,
    action: string,
    items: readonly Item[],
    resourceOf: (item: Item) => Resource,
  ): Promise<Set<Item>> {
    const deniedItems = new Set<Item>();
    for (let first = 0; first < items.length; first += LISTED_MAX) {
      const batch = items.slice(first, first + LISTED_MAX);
      const list = { action, resources: batch.map(resourceOf) };
      const { denied = [] } = await this.admit(pass, { list, appliesModelLists: true });
      for (const index of denied) deniedItems.add(batch[index] as Item);
    }
    return deniedItems;
  }

  /** Stops tracking the pass, and ends its claims on balances. Idempotent. */
  release(pass: Pass): void {
    pass.onEnd = undefined;
    pass.onSweep = undefined;
    for (const claim of pass.claims) claim.end();
    this.calls.passes.delete(pass);
  }

  /** Ends every pass, and admits no more. */
  endAll(reason: Rejection): void {
    this.closedBy = reason;
    for (const pass of this.calls.passes) pass.end(reason);
  }

  close(): void {
    this.calls.close();
    this.kills.close();
    this.outage.close();
    this.observeMode.close();
  }

  /**
   * Waits for the kill list, and then for a ready server. A server sends its kill list before it is
   * ready, such as while it has no valid policy.
   */
  private async becomeReady(): Promise<void> {
    await this.kills.ready();
    await this.outage.firstServer();
    this.isReady = true;
  }

  /**
   * Ends the passes that a new kill covers. The SDK acknowledges a version of the list after this
   * returns, so those passes have ended by then.
   */
  private onKillList(event: KillListEvent): void {
    const { log } = this.options;
    if (event.type === 'list' || (event.type === 'change' && event.set.length > 0)) {
      for (const pass of this.calls.passes) pass.endIfKilled();
      const kills = event.type === 'list' ? event.entries : event.set;
      // A caller may have joined the team since its admission.
      if (kills.some(({ kind }) => kind === 'team'))
        this.rechecking = this.calls.recheckAll(this.rechecking);
    } else if (event.type === 'connected') {
      log.info({ url: event.url }, 'Following the kill list.');
    } else if (event.type === 'refused') {
      log.error({ retryInMs: event.retryInMs }, 'The server rejected the gateway token.');
    } else if (event.type === 'disconnected') {
      const { reason, retryInMs } = event;
      log.warn({ reason, retryInMs }, 'Disconnected from the kill list.');
    }
  }

  /**
   * Sends one admission request, and caches what it reveals for use during an outage. Falls back to
   * `duringOutage` if no server can decide. Throws `Rejection`.
   */
  private async request(
    requester: Requester,
    needs: Needs,
    send: Send = (request) => this.options.client.admit(request, requester.identified),
  ): Promise<Grant> {
    const { client, config, clock } = this.options;
    const { presented, key, identified: last } = requester;
    const checks = { budgets: config.budgets, ...this.credentialChecks(presented, last) };
    const { isUp, isDiskFull } = this.outage;
    const sentBefore = this.balances.sent;
    let result: Admitted | NotAdmitted | undefined;
    if (isUp) result = await send({ ...checks, ...needs });
    // A server with a full disk cannot record decisions, but it still knows of revocations. So it
    // checks the credential, and `onOutage` decides the rest.
    else if (isDiskFull) result = await client.admit(checks);
    if (result?.admitted) {
      this.accepted.add(key, result);
      if (!isUp) return this.duringOutage(requester, needs, undefined);
      if (result.hold !== undefined && needsBalances(config.onOutage, result)) {
        this.balances.learn(result.hold.items, result.usage ?? [], sentBefore);
        requester.claims?.push(this.balances.claim(result.hold.items));
      }
      // An approval or a mandate covers only a counted number of calls.
      const { approval, mandate } = result.decision ?? {};
      this.allowed.note(result, needs, (approval ?? mandate) === undefined);
      return result;
    }
    if (result === undefined || (result.retryable && result.code !== 'server_outdated')) {
      if (result !== undefined) this.outage.suspect();
      return this.duringOutage(requester, needs, result);
    }
    this.balances.learnDenial(result.refusedBy ?? [], sentBefore, result.caller?.key);
    if (rejectsCredential(result)) this.accepted.delete(key);
    // A denied caller may have new teams and budgets too.
    else if (result.caller !== undefined) this.accepted.add(key, result as Identified);
    if (result.caller !== undefined) this.allowed.note(result as Identified, needs, false);
    const rejection = rejectionOf(result, needs, clock.wallMs());
    const kill = this.killRejections.messageOf(result, last);
    throw (kill === undefined ? rejection : rejection.withMessage(kill)).because(result);
  }

  /**
   * Returns the credential part of an admission request. It has `requireAgent` only for an API key,
   * because the gateway itself applies that setting to other credentials.
   */
  private credentialChecks(presented: Presented, last: Identified | undefined): AdmissionRequest {
    const { requirePosture } = this.options.config;
    const requireAgent = this.requiresAgent(last);
    const isKey = presented.credential.startsWith('halo_key_');
    return { requirePosture, ...presented, ...(requireAgent && isKey && { requireAgent }) };
  }

  /** Whether programs must use agent tokens. By default they must, wherever they can get one. */
  private requiresAgent(identified: Identified | undefined): boolean {
    return this.options.config.requireAgent ?? identified?.issuesAgentTokens === true;
  }

  /** Applies `onOutage`, and counts an allowed call toward the outage's allowance. */
  private duringOutage(
    { presented: { audience }, key, claims }: Requester,
    needs: Needs,
    result: NotAdmitted | undefined,
  ): Grant {
    const { onOutage, requirePosture } = this.options.config;
    const isModelCall = audience === GATEWAY_AUDIENCE;
    const recent = isModelCall ? this.accepted.find(key, REPEATABLE_MS) : undefined;
    const isObserved =
      recent !== undefined &&
      this.observeMode.allowsOutage &&
      isCodingAgent(recent.caller.agent) &&
      this.allowed.covers(recent, needs, REPEATABLE_MS);
    const accepted = this.accepted.find(key, onOutage.credentialsMs);
    const evidence = {
      checked: result?.code === 'budgets_unavailable' ? (result as Identified) : undefined,
      observed: isObserved ? recent : undefined,
      accepted,
      isRepeated: accepted && this.allowed.covers(accepted, needs, onOutage.credentialsMs),
    };
    const decision = decideDuringOutage(needs, evidence, {
      requirePosture,
      allowsUnbudgeted: onOutage.allowsUnbudgeted,
      findExceeded: (items) => this.balances.exceeded(items),
    });
    if (decision instanceof Rejection) throw decision;
    const { identified, unheld } = decision;
    const { caller, identity, watch, budgets, modelLists, keyLabel } = identified;
    const { decidesModels, issuesAgentTokens, secretFormats } = identified;
    // Claimed in the same step as the check, so that concurrent calls share one allowance.
    if (needs.hold !== undefined) {
      const report = this.outageReports.add(caller, needs.hold.amounts.microusd ?? 0);
      claims?.push(this.balances.claim(unheld), report);
    }
    const known = { caller, identity, watch, budgets, modelLists, keyLabel, secretFormats };
    return {
      admitted: true,
      isOutageDecision: true,
      decidesModels,
      issuesAgentTokens,
      unheld,
      ...known,
    };
  }

  /**
   * Authenticates the credential of running calls again, and ends them if it is rejected. Neither
   * an outage nor token expiry ends them. Returns false if no server responded.
   */
  private async recheck(passes: PassGroup): Promise<boolean> {
    const { client, clock } = this.options;
    const [{ presented, key, identified }] = passes;
    const checks = this.credentialChecks(presented, identified);
    const result = await client.admit({ ...checks, recheck: true });
    if (result.admitted) {
      for (const pass of passes) pass.identify(result);
    } else if (result.retryable) {
      this.outage.suspect();
    } else if (rejectsCredential(result) || result.code.startsWith('posture_')) {
      this.accepted.delete(key);
      for (const pass of passes) pass.end(rejectionOf(result, {}, clock.wallMs()));
    }
    return result.admitted || !result.retryable;
  }
}
