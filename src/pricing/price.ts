/** A model's prices, and a call's actual and maximum cost in microusd. */
import type { PriceEntry, RatesEntry, TierEntry } from './price-file.js';
import { type Dialect, inputTokens, type Usage } from './usage.js';

const KINDS = ['input', 'cacheRead', 'cacheWrite', 'cacheWrite1h', 'output'] as const;
const MILLION = 1_000_000;
const MICROUSD_PER_DOLLAR = 1_000_000;
const TOOL_CALLS_PRICED = 1_000;
/** What requests and responses call the standard tier. */
const STANDARD_TIERS = new Set(['auto', 'default', 'standard', 'standard_only', 'on_demand']);
/** Anthropic's surcharges on cache writes; they apply if the price file lists none. */
const ANTHROPIC_WRITE_FACTORS = { cacheWrite: 1.25, cacheWrite1h: 2 };

/** Microusd per million tokens. Integers, so that costs are exact. */
type Rates = Readonly<Record<(typeof KINDS)[number], number>>;

interface Tier {
  readonly rates: Rates;
  /** Applies to the whole call if it has more than `above` input tokens. */
  readonly longContext?: { readonly above: number; readonly rates: Rates };
}

/** The largest call that a request can cause. */
export interface CallBounds {
  readonly inputTokens: number;
  readonly outputTokens: number;
  /** The requested service tier. */
  readonly tier?: string | undefined;
  /** False if the request cannot write to the cache. Default: true. */
  readonly mayWriteCache?: boolean;
}

/** One entry of the price table, with its defaults filled in. */
export class Price {
  /** Whether no call can cost anything. */
  readonly isFree: boolean;
  private readonly standard: Tier;
  private readonly tiers: ReadonlyMap<string, Tier>;
  /** Microusd per thousand calls. */
  private readonly tools: ReadonlyMap<string, number>;

  constructor(entry: PriceEntry, dialect: Dialect) {
    this.standard = tierOf(entry, dialect);
    const tiers = Object.entries(entry.tiers ?? {});
    this.tiers = new Map(tiers.map(([name, tier]) => [name, tierOf(tier, dialect)]));
    const tools = Object.entries(entry.tools ?? {});
    this.tools = new Map(tools.map(([name, dollars]) => [name, microusd(dollars)]));
    const all = [this.standard, ...this.tiers.values()].flatMap(({ rates, longContext }) => [
      ...Object.values(rates),
      ...Object.values(longContext?.rates ?? {}),
    ]);
    this.isFree = [...all, ...this.tools.values()].every((rate) => rate === 0);
  }

  hasTier(tier: string | undefined): boolean {
    return tier === undefined || STANDARD_TIERS.has(tier) || this.tiers.has(tier);
  }

  hasTool(name: string): boolean {
    return this.tools.has(name);
  }

  /** The cost, rounded up. A tier without a price is charged at the highest one listed. */
  cost(usage: Usage): number {
    const input = inputTokens(usage);
    const costs = this.tiersFor(usage.tier).map((tier) => {
      const rates = ratesFor(tier, input);
      return KINDS.reduce((sum, kind) => sum + usage[kind] * rates[kind], 0);
    });
    let tools = 0;
    for (const [name, calls] of Object.entries(usage.tools ?? {})) {
      tools += calls * (this.tools.get(name) ?? 0);
    }
    return Math.ceil((Math.max(...costs) + tools * (MILLION / TOOL_CALLS_PRICED)) / MILLION);
  }

  /** The most that the call's tokens can cost. Providers may fall back to the standard tier. */
  maxCost({ inputTokens: input, outputTokens, tier, mayWriteCache = true }: CallBounds): number {
    const applicable = [this.standard, ...this.tiersFor(tier)].flatMap((one) => [
      one.rates,
      ratesFor(one, input),
    ]);
    const costs = applicable.map((rates) => {
      const write = mayWriteCache ? Math.max(rates.cacheWrite, rates.cacheWrite1h) : 0;
      return input * Math.max(rates.input, rates.cacheRead, write) + outputTokens * rates.output;
    });
    return Math.ceil(Math.max(...costs) / MILLION);
  }

  private tiersFor(name: string | undefined): readonly Tier[] {
    if (name === undefined || STANDARD_TIERS.has(name)) return [this.standard];
    const tier = this.tiers.get(name);
    return tier === undefined ? [this.standard, ...this.tiers.values()] : [tier];
  }
}

function ratesFor({ rates, longContext }: Tier, input: number): Rates {
  return longContext !== undefined && input > longContext.above ? longContext.rates : rates;
}

function tierOf(entry: TierEntry, dialect: Dialect): Tier {
  const { longContext: long } = entry;
  const rates = ratesOf(entry, dialect);
  return long === undefined
    ? { rates }
    : { rates, longContext: { above: long.above, rates: ratesOf(long, dialect) } };
}

function ratesOf(entry: RatesEntry, dialect: Dialect): Rates {
  const write = (kind: keyof typeof ANTHROPIC_WRITE_FACTORS): number =>
    entry[kind] ?? entry.input * (dialect === 'anthropic' ? ANTHROPIC_WRITE_FACTORS[kind] : 1);
  return {
    input: microusd(entry.input),
    cacheRead: microusd(entry.cacheRead ?? entry.input),
    cacheWrite: microusd(write('cacheWrite')),
    cacheWrite1h: microusd(write('cacheWrite1h')),
    output: microusd(entry.output),
  };
}

function microusd(dollars: number): number {
  return Math.round(dollars * MICROUSD_PER_DOLLAR);
}
