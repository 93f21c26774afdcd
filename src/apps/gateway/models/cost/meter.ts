/**
 * Tracks one call's cost against its holds, the amounts that are reserved on its budgets.
 *
 * With `holds: metered`, a streamed call holds only one step of output at a time. Shortly before
 * that is used up, the meter requests a further hold, and pauses the response if it arrives late.
 * If a budget denies it, the meter borrows another running call's surplus. Failing that, it ends
 * the response when the existing holds are used up.
 */
import type { Budgets, FullBudget, Hold, HoldItem } from '#client/gateway.js';
import type { Clock } from '#runtime/time/clock.js';
import type { Admission, Grant } from '../../admission/admission.js';
import type { Pass } from '../../admission/pass.js';
import { budgetExhausted } from '../../admission/rejections.js';
import { BYTES_PER_TOKEN } from '../request/input-size.js';
import type { ModelRequest } from '../request/model-request.js';
import {
  type Charge,
  estimatedCharge,
  finalCharge,
  type LastCall,
  largestOutput,
  meteredOutput,
  type Progress,
  withinLimit,
} from './charge.js';
import { HOLD_TTL_SECONDS, STEP_TOKENS } from './spending.js';

/** A further hold is requested this many output tokens before it is needed. */
const MARGIN_TOKENS = 512;
/** The running cost is computed this often, not for every event. */
const CHECK_TOKENS = 64;

type Amounts = Record<'microusd' | 'tokens', number>;

export interface MeterHost {
  readonly budgets: Budgets;
  readonly admission: Pick<Admission, 'outage'>;
  readonly clock: Clock;
  /** `meters`: the metered responses that are running in this gateway. */
  readonly state: { readonly meters: Set<Meter> };
}

export interface MeteredCall {
  readonly pass: Pass;
  readonly grant: Grant;
  /** What the first hold covers. */
  readonly held: Charge;
  readonly isMetered: boolean;
  /** The share of the input that the session's previous call read from the cache. */
  readonly cachedShare: number;
  /** The previous call of the same conversation. */
  readonly continued?: LastCall | undefined;
}

/** The response that is being relayed. */
export interface Metered {
  readonly request: ModelRequest;
  progress(): Progress;
  /** Called after a request for a further hold has ended, to resume the response. */
  proceed(): void;
}

export class Meter {
  private source: Metered | undefined;
  /** The sum of all holds, plus what is borrowed and minus what is lent. */
  private readonly held: Amounts;
  /** The first hold's items that grow with the output. */
  private readonly items: readonly HoldItem[];
  /** The holds after the first. */
  readonly further: Hold[] = [];
  /** What this call has lent to others, which they lose again when it ends. */
  private readonly loans: [borrower: Meter, amounts: Amounts][] = [];
  /** The output at which the cost is next compared with `held`. Infinite if it never is. */
  private checkAtTokens = Infinity;
  private isRequesting = false;
  private wasDenied = false;
  private isClosed = false;

  constructor(
    private readonly host: MeterHost,
    private readonly call: MeteredCall,
  ) {
    this.held = { microusd: call.held.microusd, tokens: call.held.tokens };
    this.items = call.grant.hold?.items.filter(({ unit }) => unit !== 'requests') ?? [];
  }

  get continued(): LastCall | undefined {
    return this.call.continued;
  }

  /** Attaches a response. Only a streamed one is metered, because no other can be paused. */
  follow(source: Metered): void {
    this.source = source;
    const { isStream, isOutputLimited } = source.request;
    if (!this.call.isMetered || !isStream || this.items.length === 0) return;
    this.host.state.meters.add(this);
    const outputTokens = largestOutput(source.request);
    if (outputTokens > STEP_TOKENS) this.checkAtTokens = STEP_TOKENS - MARGIN_TOKENS;
    else if (!isOutputLimited) this.checkAtTokens = outputTokens;
  }

  /**
   * Requests a further hold if one is due. Call it as the response proceeds. Returns false if the
   * response must pause until the hold arrives.
   */
  advance(): boolean {
    if (this.checkAtTokens === Infinity || this.source === undefined) return true;
    const output = meteredOutput(this.source.request, this.source.progress());
    if (output < this.checkAtTokens) return true;
    // After a denial, the response may still finish within the amount already held.
    const isDue = this.lacks(this.wasDenied ? 0 : MARGIN_TOKENS);
    if (!isDue) this.checkAtTokens = output + CHECK_TOKENS;
    else if (!this.isRequesting) void this.extend();
    return !(this.isRequesting && this.lacks(0));
  }

  /** Returns the charge if the call ended with this progress and `aheadTokens` more output. */
  charge(progress: Progress, aheadTokens: number): Charge {
    const { request } = this.source as Metered;
    if (aheadTokens === 0) return finalCharge(request, progress, this.call);
    const generatedBytes = (meteredOutput(request, progress) + aheadTokens) * BYTES_PER_TOKEN;
    return finalCharge(request, { ...progress, generatedBytes }, this.call);
  }

  /** Stops metering, and returns the further holds, which the caller must settle. */
  close(): Hold[] {
    this.isClosed = true;
    this.checkAtTokens = Infinity;
    this.host.state.meters.delete(this);
    for (const [borrower, amounts] of this.loans.splice(0)) add(borrower.held, amounts, -1);
    return this.further.splice(0);
  }

  private runningCharge(aheadTokens: number): Charge {
    const { request } = this.source as Metered;
    const progress = (this.source as Metered).progress();
    const output = meteredOutput(request, progress) + aheadTokens;
    const limited = withinLimit(request, output);
    return estimatedCharge(request, limited, progress.usage, this.call.cachedShare);
  }

  /** Returns the amounts not yet held for `aheadTokens` more output; negative for a surplus. */
  private shortfall(aheadTokens: number): Amounts {
    const { microusd, tokens } = this.runningCharge(aheadTokens);
    return { microusd: microusd - this.held.microusd, tokens: tokens - this.held.tokens };
  }

  /** Whether the holds fall short of the cost with `aheadTokens` more output. */
  private lacks(aheadTokens: number): boolean {
    const amounts = this.shortfall(aheadTokens);
    return this.items.some((item) => amounts[unitOf(item)] > 0);
  }

  /**
   * Requests a hold for the next step. After a denial it tries to borrow, and otherwise ends the
   * call once the existing holds are used up.
   */
  private async extend(): Promise<void> {
    const { budgets, admission, clock } = this.host;
    const lacking = this.shortfall(STEP_TOKENS + (this.wasDenied ? 0 : MARGIN_TOKENS));
    const amounts = {
      microusd: Math.max(0, lacking.microusd),
      tokens: Math.max(0, lacking.tokens),
    };
    const items = this.items
      .map((item) => ({ ...item, amount: amounts[unitOf(item)] }))
      .filter(({ amount }) => amount > 0);
    let hold: Hold | undefined;
    if (admission.outage.isUp) {
      this.isRequesting = true;
      hold = await budgets.hold(items, { metered: 'continue', ttlSeconds: HOLD_TTL_SECONDS });
      this.isRequesting = false;
      if (hold.isAway) admission.outage.suspect();
    }
    if (this.isClosed) {
      if (hold?.allowed) budgets.release(hold);
      return;
    }
    if (hold?.allowed) this.further.push(hold);
    // Only a full budget ends the response. During an outage, it finishes and is charged later.
    const refusedBy = hold?.refusedBy ?? [];
    this.wasDenied = refusedBy.length > 0 && !this.borrow(amounts, refusedBy);
    if (!this.wasDenied) add(this.held, amounts, 1);
    if (this.wasDenied && this.lacks(0)) {
      this.call.pass.end(
        budgetExhausted(
          { refusedBy, items, keyLabel: this.call.pass.identified.keyLabel },
          'cut',
          clock.wallMs(),
        ).because({ refusedBy }),
      );
    } else if (hold !== undefined) {
      this.source?.proceed();
    }
  }

  /**
   * Borrows `amounts` from another running call that holds a surplus on the same full budgets, as
   * it does if its input was overestimated. Returns false if no call has enough.
   */
  private borrow(amounts: Amounts, full: readonly FullBudget[]): boolean {
    const wanted = this.items.filter((item) => full.some(({ budget }) => budget === item.budget));
    for (const lender of this.host.state.meters) {
      const holdsThere = ({ budget, subject }: HoldItem): boolean =>
        lender.items.some((item) => item.budget === budget && item.subject === subject);
      if (lender === this || !wanted.every(holdsThere)) continue;
      const lacking = lender.shortfall(STEP_TOKENS / 2);
      if (wanted.some((item) => -lacking[unitOf(item)] < amounts[unitOf(item)])) continue;
      const loan = { microusd: 0, tokens: 0 };
      for (const item of wanted) loan[unitOf(item)] = amounts[unitOf(item)];
      add(lender.held, loan, -1);
      lender.loans.push([this, loan]);
      lender.checkAtTokens = 0;
      return true;
    }
    return false;
  }
}

function unitOf({ unit }: HoldItem): keyof Amounts {
  return unit === 'tokens' ? unit : 'microusd';
}

function add(sum: Amounts, amounts: Amounts, sign: 1 | -1): void {
  sum.microusd += sign * amounts.microusd;
  sum.tokens += sign * amounts.tokens;
}
