/** The folders in which hooks keep their notes about sessions. */
import { hash } from 'node:crypto';
import { mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { systemClock } from '#runtime/time/clock.js';
import { DAY_MS } from '#runtime/time/units.js';
import { attempt } from '../attempt.js';
import { statsOf } from './disk.js';

/** How long a folder is kept: as long as clients keep a session that can be resumed. */
const KEPT_MS = 30 * DAY_MS;

/** Turns any text, such as a path or a session ID, into a file name. */
export function nameOf(text: string): string {
  return hash('sha256', text).slice(0, 32);
}

/** Writes a note atomically, because hooks run concurrently. A failure is ignored. */
export function writeNote(folder: string, name: string, note: unknown): void {
  attempt(() => {
    if (statsOf(folder) === undefined) {
      removeOldFolders(dirname(folder));
      mkdirSync(folder, { recursive: true, mode: 0o700 });
    }
    const draft = join(folder, `draft-${process.pid}`);
    writeFileSync(draft, JSON.stringify(note), { mode: 0o600 });
    renameSync(draft, join(folder, name));
  });
}

function removeOldFolders(parent: string): void {
  for (const name of attempt(() => readdirSync(parent)) ?? []) {
    const folder = join(parent, name);
    const ageMs = systemClock.wallMs() - (statsOf(folder)?.mtimeMs ?? Infinity);
    if (ageMs > KEPT_MS) attempt(() => rmSync(folder, { recursive: true }));
  }
}
