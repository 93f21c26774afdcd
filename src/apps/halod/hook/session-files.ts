/**
 * Records which files from before a session that session has edited or replaced, for
 * `earlier-work.ts`. File times cannot show this, because clients write a new file and rename it.
 * Each note is a file, so that concurrent hooks need no lock. A note that cannot be written is
 * dropped.
 */
import { readdirSync, readFileSync, rmSync, type Stats } from 'node:fs';
import { dirname, join } from 'node:path';
import { fromJson } from '#runtime/json.js';
import { attempt } from '../attempt.js';
import { WRITE_MS_MAX } from './authorship.js';
import { statsOf } from './disk.js';
import { hasHappened, type Replacement, replacementOf } from './replacement.js';
import { nameOf, writeNote } from './session-folders.js';

const FOLDER = 'hook-edits';

/** Where a file's content is from: `earlier` than the session, or its `own` after a replacement. */
export type Origin = 'earlier' | 'own';

type Note = Origin | Replacement;

export class SessionFiles {
  private names: Set<string> | undefined;

  constructor(
    private readonly statePath: string | undefined,
    private readonly session: string,
  ) {}

  originOf(path: string, stats: Stats): Origin | undefined {
    const note = this.read(path) ?? this.read(identityOf(path, stats));
    if (note === undefined) return this.mayBeEdited(path, stats) ? 'earlier' : undefined;
    if (typeof note !== 'object') return note;
    if (!attempt(() => hasHappened(note, path, stats))) return 'earlier';
    // The result is saved, because later edits can remove the lines that show the replacement.
    this.write(path, 'own');
    return 'own';
  }

  noteEdit(path: string, stats: Stats): void {
    for (const key of [path, identityOf(path, stats)]) this.write(key, 'earlier');
  }

  /** Notes an edit of more files than could be listed. Without `extension`, any file may be one. */
  noteEditsBelow(folder: string, extension = ''): void {
    this.write(groupOf(folder, extension), 'earlier');
  }

  noteReplacement(path: string, stats: Stats, content: string | undefined): void {
    const note = this.read(path);
    const earlier = typeof note === 'object' ? note : undefined;
    this.write(path, replacementOf(path, stats, content, earlier));
  }

  forget(path: string, stats: Stats): void {
    for (const key of [path, identityOf(path, stats)]) {
      attempt(() => rmSync(join(this.folder, nameOf(key)), { force: true }));
    }
  }

  /** Whether `noteEditsBelow` covers the file. A file that was created after that edit is not. */
  private mayBeEdited(path: string, { birthtimeMs }: Stats): boolean {
    const extensions = ['', ...(/\.\w+$/.exec(path) ?? [])];
    const covers = (key: string): boolean => {
      if (this.read(key) === undefined) return false;
      const notedMs = statsOf(join(this.folder, nameOf(key)))?.mtimeMs ?? Infinity;
      return birthtimeMs <= notedMs + WRITE_MS_MAX;
    };
    for (let inner = path; inner !== dirname(inner); inner = dirname(inner)) {
      if (extensions.some((one) => covers(groupOf(dirname(inner), one)))) return true;
    }
    return false;
  }

  /** Throws without a state directory. */
  private get folder(): string {
    if (this.statePath === undefined) throw new Error('there is no state directory');
    return join(this.statePath, FOLDER, nameOf(this.session));
  }

  private read(key: string): Note | undefined {
    this.names ??= new Set(attempt(() => readdirSync(this.folder)));
    if (this.names.size === 0 || !this.names.has(nameOf(key))) return undefined;
    const file = join(this.folder, nameOf(key));
    return attempt(() => fromJson(readFileSync(file, 'utf8')) as Note) ?? 'earlier';
  }

  private write(key: string, note: Note): void {
    attempt(() => writeNote(this.folder, nameOf(key), note));
  }
}

/** Returns the key for all files below a folder that have the extension. */
function groupOf(folder: string, extension: string): string {
  return `below ${folder} *${extension}`;
}

/**
 * Returns a key that survives a rename. Inode numbers are reused, so it includes the creation time.
 */
function identityOf(path: string, { ino, birthtimeMs }: Stats): string {
  return birthtimeMs > 0 ? `${ino} ${birthtimeMs}` : path;
}
