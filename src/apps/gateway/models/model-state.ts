/** A gateway's state about running and earlier model calls. It outlives a configuration reload. */
import { RecentMap } from '#runtime/collections/recent-map.js';
import type { Clock } from '#runtime/time/clock.js';
import { PromptChains } from './coding-agents/prompt-chains.js';
import { ConfigGaps } from './config-gaps.js';
import type { LastCall } from './cost/charge.js';
import type { Meter } from './cost/meter.js';
import { ForeignReasoning } from './providers/foreign-reasoning.js';
import { ProviderHealth } from './providers/provider-health.js';
import { StoredContext } from './request/stored-context.js';

const SESSIONS_KEPT = 10_000;

interface LastProvider {
  readonly provider: string;
  /** The session's next call prefers any other provider. */
  readonly hasFailed: boolean;
  readonly atMs: number;
}

export class ModelState {
  readonly stored = new StoredContext();
  readonly lastCalls = new RecentMap<string, LastCall>(SESSIONS_KEPT);
  readonly prompts = new PromptChains();
  readonly reasoning = new ForeignReasoning();
  readonly meters = new Set<Meter>();
  readonly health: ProviderHealth;
  readonly gaps: ConfigGaps;
  /** Prompt caches are per provider, so a session stays with the one that last served it. */
  readonly sessionProviders = new RecentMap<string, LastProvider>(SESSIONS_KEPT);

  constructor(clock: Clock) {
    this.gaps = new ConfigGaps(clock);
    this.health = new ProviderHealth(clock);
  }
}
