/**
 * Admission, independent of any route: authenticates a caller, obtains decisions, and ends what it
 * has admitted on a kill, a revocation, a timeout or shutdown.
 */
import { followKillList, type KillList, type KillListEvent } from '../../client/gateway.js';
import type { Log } from '../../runtime/log/log.js';
import type { Random } from '../../runtime/random.js';
import { type Clock, repeat, type Timer } from '../../runtime/time/clock.js';
import { Rejection } from '../errors.js';
import type { Limits } from '../limits.js';
import { Authenticator, type Presented } from './authenticator.js';
import { ControlPlane } from './control-plane.js';
import { Decider, type Decision, type Intent } from './decider.js';
import { GatewayApi } from './gateway-api.js';
import { Pass } from './pass.js';
import { PostureCheck } from './posture.js';

/** Why no call is admitted yet. */
export const KILL_LIST_AWAITED = 'the kill list is not loaded yet';

/** What admission is made of. */
export interface AdmissionOptions {
  readonly urls: readonly string[];
  /** Reads the gateway token from its file. */
  readonly token: () => Promise<string>;
  /** See `onOutage.credentials`; 0 if it is not set. */
  readonly rememberMs: number;
  readonly requirePosture: boolean;
  readonly limits: Limits;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** Follows the kill list from construction until `close`. */
export class Admission {
  readonly controlPlane: ControlPlane;
  readonly kills: KillList;
  private readonly authenticator: Authenticator;
  readonly decider: Decider;
  private readonly posture: PostureCheck | undefined;
  private readonly passes = new Set<Pass>();
  /** One timer for all passes costs less than several for each. */
  private readonly sweeping: Timer;
  private closedBy: Rejection | undefined;

  constructor(private readonly options: AdmissionOptions) {
    const { urls, token, clock, random, log, limits } = options;
    const controlPlane = new ControlPlane(urls, clock, log);
    this.controlPlane = controlPlane;
    this.authenticator = new Authenticator(controlPlane, clock, options.rememberMs);
    const api = new GatewayApi(controlPlane, token);
    this.decider = new Decider({ api, clock, random });
    this.posture = options.requirePosture ? new PostureCheck(api) : undefined;
    this.kills = followKillList({ url: urls, token, onEvent: (event) => this.onKillList(event) });
    this.sweeping = repeat(clock, limits.sweepMs, () => this.sweep());
  }

  get isReady(): boolean {
    return this.kills.version >= 0;
  }

  get running(): number {
    return this.passes.size;
  }

  /** Checks the credential, posture and kills. `release` the pass later. Throws `Rejection`. */
  async admit(presented: Presented): Promise<Pass> {
    if (!this.isReady) {
      const message = `The gateway is not ready: ${KILL_LIST_AWAITED}.`;
      throw new Rejection('not_ready', message, { 'retry-after': '1' });
    }
    const caller = await this.authenticator.authenticate(presented);
    if (this.posture !== undefined) await this.posture.require(caller);
    if (this.closedBy !== undefined) throw this.closedBy;
    // Checked and registered in one step, so that no kill falls in between.
    const pass = new Pass(caller, presented, this.options.clock.monotonicMs(), this.kills);
    pass.endIfKilled();
    pass.throwIfEnded();
    this.passes.add(pass);
    return pass;
  }

  /** Resolves if the policy allows it and the pass has not ended meanwhile. Throws `Rejection`. */
  async authorize(pass: Pass, intent: Intent): Promise<Decision> {
    const decision = await this.decider.authorize(pass.caller, pass.presented, intent);
    pass.throwIfEnded();
    return decision;
  }

  /** Idempotent. */
  release(pass: Pass): void {
    pass.onEnd = undefined;
    this.passes.delete(pass);
  }

  /** Ends every pass, and admits no more. */
  endAll(reason: Rejection): void {
    this.closedBy = reason;
    for (const pass of this.passes) pass.end(reason);
  }

  async close(): Promise<void> {
    this.sweeping.cancel();
    this.kills.close();
    await this.controlPlane.close();
  }

  /** The SDK acknowledges a version when this returns, so passes end before that. */
  private onKillList(event: KillListEvent): void {
    const { log } = this.options;
    if (event.type === 'list' || (event.type === 'change' && event.set.length > 0)) {
      for (const pass of this.passes) pass.endIfKilled();
    } else if (event.type === 'connected') {
      log.info({ url: event.url }, 'Following the kill list.');
    } else if (event.type === 'refused') {
      log.error({ retryInMs: event.retryInMs }, 'The server rejected the gateway token.');
    } else if (event.type === 'disconnected') {
      const { reason, retryInMs } = event;
      log.warn({ reason, retryInMs }, 'Disconnected from the kill list.');
    }
  }

  private sweep(): void {
    const { clock, limits } = this.options;
    const nowMs = clock.monotonicMs();
    for (const pass of this.passes) {
      if (pass.hasMoved) pass.movedAtMs = nowMs;
      pass.hasMoved = false;
      if (nowMs - pass.admittedAtMs >= limits.callMs) {
        pass.end(new Rejection('call_timeout', 'The call reached the maximum duration.'));
      } else if (nowMs - pass.movedAtMs >= (pass.silenceMs ?? limits.silenceMs)) {
        pass.end(new Rejection('call_timeout', 'The call was silent for too long.'));
      } else if (nowMs - pass.checkedAtMs >= limits.recheckMs) {
        pass.checkedAtMs = nowMs;
        void this.recheck(pass);
      }
    }
  }

  private async recheck(pass: Pass): Promise<void> {
    const why =
      (await this.authenticator.recheck(pass.presented)) ??
      (await this.posture?.recheck(pass.caller));
    if (why !== undefined) pass.end(why);
  }
}
