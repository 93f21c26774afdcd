/**
 * A pass represents one running call or tunnel, from `Admission.open` until `release`. It knows the
 * caller and the targets whose kill stops the call. When a kill, a revocation or a timeout ends the
 * pass, `onEnd` makes its owner stop forwarding.
 */

import type { Identified } from '#client/admissions/admission-types.js';
import type { Caller, KillTarget } from '#client/gateway.js';
import type { Rejection } from '../errors.js';
import type { Claim } from './balances.js';
import type { Presented } from './credentials.js';
import type { KillRejections } from './kills.js';

export class Pass {
  /** Called synchronously when the pass ends, at most once. Nothing may be forwarded afterward. */
  onEnd: ((reason: Rejection) => void) | undefined;
  /** Called about once a second. */
  onSweep: (() => void) | undefined;
  /** Set this whenever data moves; a pass that stays silent for too long is ended. */
  hasMoved = false;
  /** Overrides the default idle timeout. */
  silenceMs: number | undefined;
  /** When data last moved, and when the credential was last checked, on the monotonic clock. */
  movedAtMs: number;
  checkedAtMs: number;
  /** The kill targets being called, such as a model. The caller's own are in `identified`. */
  private readonly targets: KillTarget[] = [];
  /** The kill targets of the provider that is serving the call. They change with a failover. */
  providerTargets: readonly KillTarget[] = [];
  /** Where a model call counts: in the budgets' balances, and in the report of an outage. */
  readonly claims: Claim[] = [];
  /** The user, or else the workload: one value for all of their credentials. */
  readonly owner: string;
  /** The bytes of bodies that the call has in memory, which `Buffers` maintains. */
  bufferedBytes = 0;
  private endedBy: Rejection | undefined;

  constructor(
    public identified: Identified,
    readonly presented: Presented,
    /** The digest of the credential. */
    readonly key: string,
    readonly admittedAtMs: number,
    private readonly kills: KillRejections,
  ) {
    this.owner = identified.caller.user ?? identified.identity;
    this.movedAtMs = admittedAtMs;
    this.checkedAtMs = admittedAtMs;
  }

  get caller(): Caller {
    return this.identified.caller;
  }

  /** Updates the caller's identity, and ends the pass if it now includes a killed target. */
  identify(identified: Identified): void {
    this.identified = identified;
    this.endIfKilled(identified.watch);
  }

  get hasEnded(): boolean {
    return this.endedBy !== undefined;
  }

  /** Makes a kill of these targets end the pass too. Throws if one is killed already. */
  watch(targets: readonly KillTarget[]): void {
    this.targets.push(...targets);
    this.endIfKilled(targets);
    this.throwIfEnded();
  }

  /** Throws why the pass has ended, if it has. Call it after every `await`, before forwarding. */
  throwIfEnded(): void {
    if (this.endedBy !== undefined) throw this.endedBy;
  }

  endIfKilled(
    targets: readonly KillTarget[] = [
      ...this.identified.watch,
      ...this.targets,
      ...this.providerTargets,
    ],
  ): void {
    for (const target of targets) {
      const rejection = this.kills.of(target);
      if (rejection === undefined) continue;
      this.end(rejection);
      return;
    }
  }

  /** Ends the pass, and calls `onEnd`. Only the first reason counts. */
  end(reason: Rejection): void {
    if (this.endedBy !== undefined) return;
    this.endedBy = reason;
    this.onEnd?.(reason);
  }
}
