/**
 * Keeps a gateway's outage reports, which count the calls that it allowed without a server, on disk
 * until the server has recorded them. They have a spool directory of their own, which exists only
 * after the first outage.
 */

import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { replaceContent } from '../../runtime/files/draft.js';
import { systemFileSystem } from '../../runtime/files/file-system.js';
import { parseObject } from '../../runtime/json.js';
import type { Random } from '../../runtime/random.js';
import { SpoolFolder } from './spool-folder.js';

const SUFFIX = '.json';
/**
 * The most callers in one report. It keeps the audit event within its limit, with the longest
 * names.
 */
export const OUTAGE_CALLERS_MAX = 100;

export interface OutageCaller {
  readonly user?: string | undefined;
  readonly agent?: string | undefined;
  readonly device?: string | undefined;
  readonly workload?: string | undefined;
  readonly key?: string | undefined;
  calls: number;
  microusd: number;
}

/** The body of `POST /api/v1/outage-reports`. Times are in RFC 3339 format. */
export interface OutageReport {
  readonly id: string;
  readonly from: string;
  to: string;
  readonly callers: OutageCaller[];
}

/** No method throws: a report that cannot be saved is still sent from memory. */
export class OutageFiles {
  private readonly path: string;
  private folder: SpoolFolder | undefined;

  constructor(
    usageDir: string,
    private readonly random: Random,
  ) {
    this.path = join(usageDir, 'outages');
  }

  /** Writes the report, and returns whether it is on disk. */
  save(report: OutageReport): boolean {
    try {
      const path = join(this.open().own, report.id + SUFFIX);
      const draft = { fileSystem: systemFileSystem, path, draftPath: `${path}-new` };
      replaceContent(draft, JSON.stringify(report), { isSynced: false });
      return true;
    } catch {
      return false;
    }
  }

  remove({ id }: OutageReport): void {
    this.discard(id + SUFFIX);
    this.discard(`${id + SUFFIX}-new`);
  }

  /** Adopts the reports of processes that have exited. */
  async takeOver(hasRoom: () => boolean, take: (report: OutageReport) => void): Promise<void> {
    if (!existsSync(this.path)) return;
    try {
      const folder = this.open();
      for await (const name of folder.takeOver(hasRoom)) {
        const found = parseObject(readFileSync(join(folder.own, name), 'utf8'));
        if (name === `${found?.['id']}${SUFFIX}`) take(found as unknown as OutageReport);
        else this.discard(name);
      }
    } catch {
      // The next attempt, or the next process, adopts them.
    }
  }

  close(): void {
    try {
      this.folder?.close();
    } catch {
      // The next process removes the empty directory.
    }
    this.folder = undefined;
  }

  private open(): SpoolFolder {
    if (this.folder?.isIntact === false) this.close();
    this.folder ??= new SpoolFolder(this.path, this.random);
    return this.folder;
  }

  private discard(name: string): void {
    try {
      if (this.folder !== undefined) rmSync(join(this.folder.own, name), { force: true });
    } catch {
      // The process that adopts the file resends it, and the server deduplicates it.
    }
  }
}
