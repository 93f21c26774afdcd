/**
 * Records when a coding agent was set up, and when it last ran its hooks. `survey.ts` compares
 * these times to confirm that the agent uses its hook. Each time is the modification time of a
 * file, which is cheap to update on every tool call.
 */
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CodingAgent } from '#coding-agents/names.js';
import { attempt } from '../attempt.js';
import { statsOf } from '../hook/disk.js';

export const COVERAGE_FOLDER = 'coverage';

type RunKind = 'setup' | 'prompt' | 'tool';

export class HookRuns {
  private readonly folder: string;

  constructor(
    state: { readonly path: string },
    private readonly agent: CodingAgent,
  ) {
    this.folder = join(state.path, COVERAGE_FOLDER);
  }

  /**
   * Records a run now. Never throws. `major` is the agent's major version, if the hook knows it.
   */
  note(kind: RunKind, major?: number): void {
    attempt(() => {
      mkdirSync(this.folder, { recursive: true, mode: 0o700 });
      writeFileSync(join(this.folder, this.nameOf(kind, major)), '\n', { mode: 0o600 });
    });
  }

  /**
   * Returns the time of the last run, or zero. With `major`, runs that are known to be of another
   * version do not count.
   */
  lastMs(kind: RunKind, major?: number): number {
    const plain = this.nameOf(kind);
    const counts = (name: string): boolean =>
      major === undefined
        ? name.startsWith(plain)
        : name === plain || name === this.nameOf(kind, major);
    const names = (attempt(() => readdirSync(this.folder)) ?? []).filter(counts);
    return Math.max(0, ...names.map((name) => statsOf(join(this.folder, name))?.mtimeMs ?? 0));
  }

  private nameOf(kind: RunKind, major?: number): string {
    return `${this.agent}-${kind}${major === undefined ? '' : `-${major}`}`;
  }
}
