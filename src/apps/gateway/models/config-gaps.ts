/** What calls needed and the configuration lacked: features and exact prices. */
import { STATUS_LIMITS } from '#client/catalog.js';
import { type RejectedFeature, recentRejections } from '#client/rejected-features.js';
import type { Clock } from '#runtime/time/clock.js';
import type { Pass } from '../admission/pass.js';
import type { Model } from '../config/model.js';
import type { ModelTable } from '../config/model-table.js';
import type { Rejection } from '../errors.js';
import type { Charge } from './cost/charge.js';
import type { Endpoint } from './endpoints.js';

/** Callers choose the names, and an administrator may copy one into a file. */
const PLAIN_NAME = /^[\w.:/@-]{1,64}$/;

interface EndedCall {
  readonly endpoint: Endpoint;
  readonly models: ModelTable;
  readonly pass?: Pass;
  readonly model?: Model;
  readonly charge?: Charge;
}

export class ConfigGaps {
  rejected: readonly RejectedFeature[] = [];
  /** New prices begin with an empty set. */
  private readonly estimated = new WeakMap<ModelTable['download'], Set<string>>();

  constructor(private readonly clock: Clock) {}

  note(
    { model, pass, charge, models, endpoint }: EndedCall,
    rejection: Rejection | undefined,
  ): void {
    if (model === undefined || pass === undefined) return;
    if (rejection?.feature !== undefined) {
      const { kind, name } = rejection.feature;
      const latest = {
        kind,
        name: PLAIN_NAME.test(name) ? name : '(invalid name)',
        model: model.name,
        caller: pass.caller.user ?? pass.caller.agent ?? 'unknown',
        lastAtMs: this.clock.wallMs(),
      };
      this.rejected = recentRejections([latest, ...this.rejected], latest.lastAtMs);
    }
    // No update can supply a price for the search route.
    if (!charge?.isPriceEstimated || charge.microusd === 0 || endpoint.tool !== undefined) return;
    const names = this.estimated.get(models.download) ?? new Set();
    if (names.size < STATUS_LIMITS.estimated) names.add(model.servedAs ?? model.name);
    this.estimated.set(models.download, names);
  }

  /** The models whose calls needed an estimate under this table's prices. */
  estimatedUnder({ download }: ModelTable): string[] {
    return [...(this.estimated.get(download) ?? [])];
  }
}
