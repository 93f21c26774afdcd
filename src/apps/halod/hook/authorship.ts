/**
 * Decides whether a coding agent's session made a change to a file, or the user or another session
 * did. `earlier-work.ts` needs this to protect work that is not the session's own.
 *
 * A change counts as the session's if its time falls within one of the session's tool calls
 * (`session-activity.ts`). Times alone are not enough while two sessions work concurrently, so each
 * call also notes the files that it names, and a recent note of another session wins.
 */
import { join, resolve } from 'node:path';
import type { LocalCall } from '#coding-agents/hooks/actions.js';
import { systemClock } from '#runtime/time/clock.js';
import { DAY_MS } from '#runtime/time/units.js';
import { statsOf } from './disk.js';
import { textOf } from './project.js';
import type { SessionActivity } from './session-activity.js';
import { nameOf, writeNote } from './session-folders.js';

const FOLDER = 'hook-writers';
/**
 * The longest time from a hook to its write, which can include the agent's own permission prompt.
 */
export const WRITE_MS_MAX = 600_000;
const QUOTED = /'[^']*'|"[^"]*"/g;
/** Matches a single `&` after a word. Before a word, `&` is PowerShell's call operator. */
const AMPERSAND = /[^\s&|;<>({=\\] ?&(?![&>])/g;
/**
 * Matches a `wait` or `kill` that ends a background process. `kill -0` only checks that a process
 * runs, and `kubectl wait` is not the shell's `wait`.
 */
const ENDING = /(?:[&;\n]|\b(?:do|then))[ \t]*wait[\s;)]|\bp?kill\s(?!-0\b)/;
const DETACHING = /\b(?:setsid|tmux new|screen -d|pm2 start|Start-Process|Start-Job)/;

export class Authorship {
  constructor(
    private readonly statePath: string | undefined,
    readonly activity: SessionActivity,
  ) {}

  /** Whether the session can have made the change to this file at this time. */
  isOwn(path: string, atMs: number): boolean {
    if (!this.activity.includes(atMs)) return false;
    if (this.statePath === undefined) return true;
    for (const folder of new Set([this.folderAt(atMs), this.folderAt(atMs - WRITE_MS_MAX)])) {
      const note = join(folder, nameOf(path));
      const delayMs = atMs - (statsOf(note)?.mtimeMs ?? Infinity);
      if (delayMs < 0 || delayMs > WRITE_MS_MAX) continue;
      return textOf(note) === JSON.stringify(this.activity.head.id);
    }
    return true;
  }

  /**
   * Records a call that may write, and the files that it names. Call this once the call may run.
   */
  noteCall({ actions, arguments: input }: LocalCall): void {
    const mayWrite = actions.some(({ action }) => action !== 'file:read' && action !== 'egress');
    if (!mayWrite || this.statePath === undefined) return;
    this.activity.noteCall(leavesProcess(String(input['command'])));
    const written = actions.filter(
      (one) => one.action === 'file:write' && one.inside && !one.deletes,
    );
    const folder = this.folderAt(systemClock.wallMs());
    for (const { resource } of written) {
      writeNote(folder, nameOf(resolve(resource)), this.activity.head.id);
    }
  }

  private folderAt(atMs: number): string {
    return join(this.statePath ?? '', FOLDER, String(Math.floor(atMs / DAY_MS)));
  }
}

/** Whether the command leaves a process running in the background. */
function leavesProcess(command: string): boolean {
  const code = command.replace(QUOTED, 'text');
  const last = [...code.matchAll(AMPERSAND)].at(-1);
  return DETACHING.test(code) || (!!last && !ENDING.test(`${code.slice(last.index)} `));
}
