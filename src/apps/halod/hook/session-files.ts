/**
 * Notes which files from before the session it has edited or replaced. Their times cannot tell,
 * because clients write a new file and rename it. Each note is a file, so that concurrent hooks
 * need no lock. A note that cannot be written is dropped.
 */
import { hash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, rmSync, type Stats, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { systemClock } from '#runtime/time/clock.js';
import { attempt, statsOf } from './disk.js';

const FOLDER = 'hook-edits';
/** As long as clients keep a session that can be resumed. */
const KEPT_MS = 30 * 86_400_000;

/** `earlier`: it has content from before the session. `own`: the session has replaced that. */
export type Origin = 'earlier' | 'own';

export class SessionFiles {
  private names: Set<string> | undefined;

  constructor(
    private readonly statePath: string | undefined,
    private readonly session: string,
  ) {}

  originOf(path: string, stats: Stats): Origin | undefined {
    this.names ??= new Set(attempt(() => readdirSync(this.folder)));
    if (this.names.size === 0 || !this.names.has(nameOf(path))) return undefined;
    const replacedMs = attempt(() => readFileSync(join(this.folder, nameOf(path)), 'utf8'));
    // The hook runs before a replacement, which has only happened if the file has changed since.
    return replacedMs && Number(replacedMs) !== stats.mtimeMs ? 'own' : 'earlier';
  }

  noteEdit(path: string): void {
    this.write(path, '');
  }

  noteReplacement(path: string, { mtimeMs }: Stats): void {
    this.write(path, String(mtimeMs));
  }

  forget(path: string): void {
    attempt(() => rmSync(join(this.folder, nameOf(path)), { force: true }));
  }

  /** Throws without a state directory. */
  private get folder(): string {
    if (this.statePath === undefined) throw new Error('there is no state directory');
    return join(this.statePath, FOLDER, nameOf(this.session));
  }

  private write(path: string, text: string): void {
    attempt(() => {
      const { folder } = this;
      if (statsOf(folder) === undefined) {
        removeOldSessions(dirname(folder));
        mkdirSync(folder, { recursive: true, mode: 0o700 });
      }
      writeFileSync(join(folder, nameOf(path)), text, { mode: 0o600 });
    });
  }
}

function nameOf(text: string): string {
  return hash('sha256', text).slice(0, 32);
}

function removeOldSessions(parent: string): void {
  for (const name of attempt(() => readdirSync(parent)) ?? []) {
    const folder = join(parent, name);
    const ageMs = systemClock.wallMs() - (statsOf(folder)?.mtimeMs ?? Infinity);
    if (ageMs > KEPT_MS) attempt(() => rmSync(folder, { recursive: true }));
  }
}
