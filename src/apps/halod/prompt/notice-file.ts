/** The files through which `halod prompt` and its background process exchange notices. */

import { hash } from 'node:crypto';
import {
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { replaceContent } from '#runtime/files/draft.js';
import { systemFileSystem } from '#runtime/files/file-system.js';
import { parseJson } from '#runtime/json.js';
import type { StateDirectory } from '../state.js';

export interface Notice {
  readonly id: string;
  /** The notice's text, including its link. */
  readonly text: string;
  /** The only session that may show it. All of a client's sessions read the same file. */
  readonly session?: string | undefined;
  readonly expiresAtMs: number;
}

/** The outcome of the latest call to the server. */
export interface Fetched {
  readonly startedAtMs: number;
  /** Whether the call failed, or took longer than a prompt waits. */
  readonly isSlow: boolean;
  readonly notices: readonly Notice[];
}

const FOLDER = 'hook-notices';
const SHOWN = 'shown-';

export class NoticeFiles {
  private readonly folder: string;
  private readonly latest: string;

  constructor(state: StateDirectory, client: string) {
    this.folder = join(state.path, FOLDER);
    this.latest = join(this.folder, `${client}.json`);
  }

  /** Reads the latest outcome. Undefined if the file is missing or damaged. */
  read(): Fetched | undefined {
    try {
      const saved = parseJson(readFileSync(this.latest, 'utf8')) as Fetched;
      return Array.isArray(saved.notices) ? saved : undefined;
    } catch {
      return undefined;
    }
  }

  save(fetched: Fetched): void {
    mkdirSync(this.folder, { recursive: true, mode: 0o700 });
    const path = this.latest;
    const draft = { fileSystem: systemFileSystem, path, draftPath: `${path}.${process.pid}` };
    replaceContent(draft, JSON.stringify(fetched), { isSynced: false });
  }

  /**
   * Claims the right to show a notice. Only one caller among all sessions and clients gets true,
   * until the notice expires.
   */
  claim({ id, expiresAtMs }: Notice): boolean {
    const path = join(this.folder, SHOWN + hash('sha256', id, 'hex'));
    try {
      writeFileSync(path, '', { flag: 'wx', mode: 0o600 });
      utimesSync(path, new Date(expiresAtMs), new Date(expiresAtMs));
      return true;
    } catch {
      return false;
    }
  }

  /** Removes expired claims. A claim's modification time is its expiration. */
  forgetExpired(nowMs: number): void {
    for (const name of readdirSync(this.folder).filter((one) => one.startsWith(SHOWN))) {
      const path = join(this.folder, name);
      const { mtimeMs = 0, ctimeMs = 0 } = statSync(path, { throwIfNoEntry: false }) ?? {};
      // Both are equal while another process is between the two steps of `claim`.
      if (mtimeMs <= nowMs && mtimeMs !== ctimeMs) rmSync(path, { force: true });
    }
  }
}
