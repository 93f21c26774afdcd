/**
 * Keeps the gateway's prices current, if `priceUpdates` is set. Once a day, a worker thread
 * downloads the published prices and drops doubtful ones (`pricing/download-review.ts`). The result
 * is saved in `--usage-dir` for the next start, and then applied to the model table. After a
 * failure, the previous prices stay, and the download is retried with backoff.
 */
import { hash } from 'node:crypto';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { STATUS_LIMITS } from '#client/catalog.js';
import { whyUnreadable } from '#command-line/files/private-file.js';
import type { CatalogData } from '#pricing/catalog-data.js';
import { BUNDLED_CATALOG, catalogDateMs } from '#pricing/catalog-file.js';
import type { DownloadTask } from '#pricing/cpu-tasks.js';
import type { ReviewedPrices } from '#pricing/download-review.js';
import type { Log } from '#runtime/log/log.js';
import { programFile } from '#runtime/program-file.js';
import { type CpuPool, openCpuPool } from '#runtime/threads/cpu-pool.js';
import { backoffMs } from '#runtime/time/backoff.js';
import { type Clock, repeat, type Timer } from '#runtime/time/clock.js';
import { DAY_MS, HOUR_MS } from '#runtime/time/units.js';
import type { GatewayConfig } from '../config/config.js';
import { DOWNLOAD_FILE, type Download, readDownload, saveDownload } from './saved-download.js';

const CHECK_MS = 1_000;
const RETRIES = { backoffMinMs: 60_000, backoffMaxMs: HOUR_MS };
/** The time limit for the download and its review, which take a few seconds. */
const TASK_MS = 120_000;

export interface PriceStatus {
  readonly source: 'bundled' | 'installed' | 'downloaded';
  /** When the prices last changed. */
  readonly datedAtMs: number;
  /** When the last download succeeded. */
  readonly checkedAtMs: number | undefined;
  readonly automatic: boolean;
  readonly failures: number;
  readonly error: string | undefined;
  readonly skipped: readonly string[];
}

export class PriceUpdates {
  private readonly path: string;
  /**
   * Identify the installed catalog and the download's source. A download applies only to the
   * catalog that it was reviewed against, and a new source makes the next one due.
   */
  private digests = { catalogDigest: '', sourceDigest: '' };
  private last: Download | undefined;
  private failure: { count: number; reason: string; retryAtMs: number } | undefined;
  private timer: Timer | undefined;
  private pool: CpuPool | undefined;
  private isClosed = false;

  constructor(
    private config: GatewayConfig,
    usageDir: string,
    private readonly clock: Clock,
    private readonly log: Log,
  ) {
    this.path = join(usageDir, DOWNLOAD_FILE);
  }

  /** The state of the prices, for the status report; undefined if no model uses the catalog. */
  get status(): PriceStatus | undefined {
    const { config, download, failure } = this;
    if (!config.models.usesCatalog) return undefined;
    const installed = config.catalog?.updatedAtMs === undefined ? 'bundled' : 'installed';
    return {
      source: download === undefined ? installed : 'downloaded',
      datedAtMs: changedAtMsOf(download) ?? catalogDateMs(config.catalog),
      checkedAtMs: download?.atMs,
      automatic: config.priceUpdates !== false,
      failures: failure?.count ?? 0,
      error: failure?.reason,
      skipped: download?.skipped ?? [],
    };
  }

  /** Applies the saved download. It does not wait for a new one. */
  async start(): Promise<void> {
    try {
      this.last = await readDownload(this.path);
      this.follow(this.config);
    } catch (error) {
      this.log.warn({ path: this.path, reason: whyUnreadable(error) }, 'Ignoring saved prices.');
      this.last = undefined;
      this.follow(this.config);
    }
    if (!this.isClosed) this.timer = repeat(this.clock, CHECK_MS, () => this.updateIfDue());
  }

  /**
   * Applies the last download to a new configuration. Call it before that serves its first call.
   */
  follow(config: GatewayConfig): void {
    const catalogDigest = digestOf([BUNDLED_CATALOG.version, config.catalog?.providers]);
    const sourceDigest = digestOf(config.priceUpdates);
    if (
      catalogDigest !== this.digests.catalogDigest ||
      sourceDigest !== this.digests.sourceDigest
    ) {
      this.digests = { catalogDigest, sourceDigest };
      this.failure = undefined;
    }
    this.config = config;
    config.models.useDownload(this.download?.providers ?? [], this.clock.wallMs());
  }

  /** Downloads, saves and applies new prices if they are due. Never rejects. */
  async updateIfDue(): Promise<void> {
    const { digests, clock, log } = this;
    const { priceUpdates: source, models } = this.config;
    if (source === false || !models.usesCatalog || !this.isDue()) return;
    const isObsolete = (): boolean => this.isClosed || digests !== this.digests;
    try {
      const { providers, skipped: all, ...history } = await this.runTask(source);
      if (isObsolete()) return;
      const skipped = all.slice(0, STATUS_LIMITS.skipped).map(shortened);
      const atMs = clock.wallMs();
      const isSame = isDeepStrictEqual(pricesIn(providers), pricesIn(this.download?.providers));
      const changedAtMs = isSame ? changedAtMsOf(this.download) : atMs;
      const download = { providers, ...history, skipped, atMs, changedAtMs, ...digests };
      // Saved first, so that a restart never changes prices.
      await saveDownload(this.path, download);
      if (isObsolete()) return;
      this.config.models.useDownload(providers, clock.wallMs());
      this.last = download;
      this.failure = undefined;
      log.info({ models: providers.flatMap((one) => one.models).length }, 'Downloaded prices.');
      if (all.length > 0)
        log.warn({ count: all.length, reasons: skipped.join('; ') }, 'Skipped doubtful prices.');
    } catch (error) {
      if (isObsolete()) return;
      const count = (this.failure?.count ?? 0) + 1;
      const reason = shortened((error as Error).message);
      const retryAtMs = clock.monotonicMs() + backoffMs(count, RETRIES);
      this.failure = { count, reason, retryAtMs };
      log.warn({ reason }, 'Cannot update prices; keeping the previous ones.');
    }
  }

  async close(): Promise<void> {
    this.isClosed = true;
    this.timer?.cancel();
    await this.pool?.close();
  }

  /** The last download, if it applies to this configuration. */
  private get download(): Download | undefined {
    const { config, last, digests } = this;
    return config.priceUpdates && last?.catalogDigest === digests.catalogDigest ? last : undefined;
  }

  private isDue(): boolean {
    const { download, failure, clock } = this;
    if (failure !== undefined) return clock.monotonicMs() >= failure.retryAtMs;
    if (download?.sourceDigest !== this.digests.sourceDigest) return true;
    // A date in the future comes from a clock that was wrong.
    return Math.abs(clock.wallMs() - download.atMs) >= DAY_MS;
  }

  private async runTask(source: DownloadTask['source']): Promise<ReviewedPrices> {
    const [configPath = ''] = this.config.sources.keys();
    const task: DownloadTask = {
      source,
      setupDir: dirname(configPath),
      installed: this.config.catalog,
      previous: this.download?.providers ?? [],
      previouslyAdded: this.download?.added,
      previouslyReplaced: this.download?.replaced,
      isNewSource: this.download?.sourceDigest !== this.digests.sourceDigest,
      nowMs: this.clock.wallMs(),
    };
    const deadline = new AbortController();
    const timer = this.clock.schedule(() => deadline.abort(), TASK_MS);
    this.pool ??= openCpuPool(programFile('pricing/cpu-tasks.js'), 1);
    try {
      return await this.pool.run('downloadPrices', task, deadline.signal);
    } finally {
      timer.cancel();
    }
  }
}

/** Returns when downloaded prices last changed; undefined if they equal the installed catalog's. */
function changedAtMsOf(download: Download | undefined): number | undefined {
  if (download === undefined || download.providers.length === 0) return undefined;
  return Math.min(download.changedAtMs ?? download.atMs, download.atMs);
}

/**
 * Returns the prices by model, so that a new order or context window does not count as a change.
 */
function pricesIn(data: CatalogData = []): Map<string, unknown> {
  return new Map(
    data.flatMap(({ id, models }) =>
      models.map((model) => [`${id}/${model.id}`, [model.prices, model.price_variants]] as const),
    ),
  );
}

function digestOf(value: unknown): string {
  return hash('sha256', JSON.stringify(value), 'base64url');
}

function shortened(reason: string): string {
  return reason.slice(0, STATUS_LIMITS.reason).toWellFormed() || 'unknown error';
}
