/**
 * Confirms admissions (the checks of calls that a gateway wants to forward) whose response is late.
 * An authentication counts as fresh only briefly. If the batch took longer, as with a slow commit,
 * a caller may have been revoked meanwhile, and its call must still stop.
 *
 * The policy decisions and the holds, which reserve budget, are already committed. So only the
 * credentials are checked again, and the hold of a call that now fails is released.
 */
import type { Infer } from 'superstruct';
import type { CredentialKind } from '#actors/agents/credential-kind.js';
import { release } from '#actors/budgets/release.js';
import type { Admission } from '#client/admissions/admission-types.js';
import { httpProblems } from '#http/problems/problems.js';
import type { Answer, LateAnswer, RouteContext } from '#http/routes/route.js';
import { describe } from '#runtime/failure.js';
import { problemError } from '#runtime/problem.js';
import { admit } from './admit.js';
import type { admissionRequest } from './schemas.js';

type Request = Infer<typeof admissionRequest>;

/** The admissions of one HTTP request. `results` has the order of `requests`. */
interface Batch {
  readonly gateway: string;
  readonly requests: readonly Request[];
  readonly results: readonly Admission[];
}

export class LateAdmissions implements LateAnswer {
  constructor(
    private readonly batch: Batch,
    private readonly context: RouteContext,
    private readonly kinds: readonly CredentialKind[],
  ) {}

  /**
   * Returns the response, with each call denied whose caller has lost access. Rejects with `stale`
   * if a credential cannot be read. The holds then stay, for the retry.
   */
  async recheck(): Promise<Answer> {
    const admissions = [...this.batch.results];
    const checksByCredential = new Map<string, Promise<Admission>>();
    const rechecks = this.proceeding().map(async ([at, request]) => {
      const rechecked = await this.recheckCredential(request, checksByCredential);
      if (rechecked.admitted) return;
      if (rechecked.retryable) throw problemError(httpProblems.stale, rechecked.detail);
      admissions[at] = rechecked;
      this.release(request);
    });
    await Promise.all(rechecks);
    return { status: 200, body: { admissions } };
  }

  /** Releases every hold, for a gateway that has lost its access and cannot do so itself. */
  undo(): void {
    for (const [, request] of this.proceeding()) this.release(request);
  }

  /** The calls that the gateway may forward, with their indexes. */
  private proceeding(): [number, Request][] {
    const { requests, results } = this.batch;
    return [...requests.entries()].filter(([at]) => mayProceed(results[at] as Admission));
  }

  /** Checks a call's credential again. Calls with the same credential share one check. */
  private recheckCredential(
    request: Request,
    checksByCredential: Map<string, Promise<Admission>>,
  ): Promise<Admission> {
    const { id, credential, audience, clientAddress, requireAgent, requirePosture } = request;
    const checks = { credential, audience, requireAgent, requirePosture };
    const key = JSON.stringify(checks);
    let rechecked = checksByCredential.get(key);
    if (rechecked === undefined) {
      const recheck = { id, clientAddress, recheck: true, ...checks };
      rechecked = admit(recheck, this.batch.gateway, this.context, this.kinds);
      checksByCredential.set(key, rechecked);
    }
    return rechecked;
  }

  /**
   * Releases a hold in the background, because another slow commit would make the response late
   * again.
   */
  private release({ id, hold }: Request): void {
    if (hold === undefined) return;
    const { context } = this;
    const { gateway } = this.batch;
    release(context.ask, { gateway, id }).catch((error: unknown) => {
      const fields = { gateway, hold: id, error: describe(error) };
      context.log.warn(fields, 'The hold of a rejected call was not released.');
    });
  }
}

/** A gateway that fails open on budgets also forwards a call whose hold failed. */
function mayProceed(result: Admission): boolean {
  return result.admitted || result.code === 'budgets_unavailable';
}
