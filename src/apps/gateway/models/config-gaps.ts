/**
 * Collects what calls needed and the configuration lacked: rejected features, missing routes and
 * models without an exact price. `status-report.ts` sends them to the server, so that an
 * administrator can see what to add.
 */
import { STATUS_LIMITS } from '#client/catalog.js';
import {
  type RejectedFeature,
  recentRejections,
  rejectedRoute,
} from '#client/rejected-features.js';
import type { Clock } from '#runtime/time/clock.js';
import type { Pass } from '../admission/pass.js';
import type { Model } from '../config/model.js';
import type { ModelTable } from '../config/model-table.js';
import type { Rejection } from '../errors.js';
import type { Charge } from './cost/charge.js';
import type { Endpoint } from './endpoints.js';

/**
 * The names that are reported. Callers choose them, and an administrator may copy one into a file.
 */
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
  /** The models whose price was estimated, by price download. A new download starts with none. */
  private readonly estimated = new WeakMap<ModelTable['download'], Set<string>>();

  constructor(private readonly clock: Clock) {}

  note(
    { model, pass, charge, models, endpoint }: EndedCall,
    rejection: Rejection | undefined,
  ): void {
    if (model === undefined || pass === undefined) return;
    if (rejection?.feature !== undefined) {
      const { kind, name } = rejection.feature;
      const shown = PLAIN_NAME.test(name) ? name : '(invalid name)';
      this.add({ kind, name: shown, model: model.name }, pass);
    }
    // No update can supply a price for the search route.
    if (!charge?.isPriceEstimated || charge.microusd === 0 || endpoint.tool !== undefined) return;
    const names = this.estimated.get(models.download) ?? new Set();
    if (names.size < STATUS_LIMITS.estimated) names.add(model.servedAs ?? model.name);
    this.estimated.set(models.download, names);
  }

  noteRoute(route: string, pass: Pass): void {
    this.add(rejectedRoute(route), pass);
  }

  /** Returns the models whose calls needed an estimate under this table's prices. */
  estimatedUnder({ download }: ModelTable): string[] {
    return [...(this.estimated.get(download) ?? [])];
  }

  private add(feature: Omit<RejectedFeature, 'caller' | 'lastAtMs'>, { caller }: Pass): void {
    const lastAtMs = this.clock.wallMs();
    const latest = { caller: caller.user ?? caller.agent ?? 'unknown', lastAtMs, ...feature };
    this.rejected = recentRejections([latest, ...this.rejected], lastAtMs);
  }
}
