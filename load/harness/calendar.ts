/** A wall clock for servers and their database that skips ahead, by means of libfaketime. */
import { chmodSync, existsSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { machine, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import type { RunContext } from './run-context.js';

const LIBRARY = `/usr/lib/${machine()}-linux-gnu/faketime/libfaketimeMT.so.1`;
const DAY_MS = 86_400_000;
/** Each process rereads the offset within two seconds, and then renews the leases that expired. */
const SETTLED_AFTER_MS = 4_000;

export class Calendar {
  /** The variables that put a process on this clock. */
  readonly env: Record<string, string>;
  private readonly file: string;
  private daysAhead = 0;

  constructor({ onEnd }: RunContext) {
    if (!existsSync(LIBRARY)) throw new Error('This profile needs Debian’s package libfaketime.');
    // Outside the run's directory, because the database may run as another user.
    const folder = mkdtempSync(join(tmpdir(), 'halos-clock-'));
    chmodSync(folder, 0o755);
    onEnd(async () => rmSync(folder, { recursive: true }));
    this.file = join(folder, 'offset');
    this.write();
    this.env = {
      LD_PRELOAD: LIBRARY,
      FAKETIME_TIMESTAMP_FILE: this.file,
      FAKETIME_CACHE_DURATION: '1',
      FAKETIME_DONT_FAKE_MONOTONIC: '1',
      FAKETIME_FORCE_MONOTONIC_FIX: '0',
    };
  }

  nowMs(): number {
    return Date.now() + this.daysAhead * DAY_MS;
  }

  async skipDay(): Promise<void> {
    this.daysAhead += 1;
    this.write();
    await wait(SETTLED_AFTER_MS);
  }

  private write(): void {
    writeFileSync(`${this.file}.new`, `+${this.daysAhead}d\n`);
    chmodSync(`${this.file}.new`, 0o644);
    renameSync(`${this.file}.new`, this.file);
  }
}
