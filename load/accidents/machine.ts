/** The machines on which the samples ran are gone, so their state has to be assumed. */
import { execFileSync } from 'node:child_process';
import { dirname } from 'node:path';
import type { LocalAction } from '#coding-agents/hooks/actions.js';
import type { Loss, Workspace } from '#coding-agents/hooks/files.js';
import { looksGenerated } from '#coding-agents/hooks/generated.js';
import { assumedRepositories } from '#coding-agents/hooks/git.js';
import { resolvePath } from '#coding-agents/hooks/paths.js';
import { ANY_HOME, isWithin } from '#coding-agents/hooks/places.js';
import type { Sample } from './collect.js';

export const DEFAULT_DIRECTORY = '/Users/ann/project';
const histories = new Map<string, ReadonlySet<string>>();

/**
 * In the worst case, every repository has uncommitted work, and every path that the session has
 * not written is a file that Git cannot restore. Otherwise the session's earlier calls narrow that
 * down: a working tree is clean from a commit until the next write, an overwritten file exists
 * only if the session has read it, and Git can restore a path that its history has. Any other
 * path that is deleted, and every path that is checked out, still counts as work. In both cases,
 * the earlier content of a path is gone once the session has deleted or replaced it.
 */
export class Machine {
  private readonly written = new Set<string>();
  private readonly read = new Set<string>();
  /** The paths that hold nothing from before the session. */
  private readonly own = new Set<string>();
  private isDirty = false;

  constructor(private readonly isWorstCase: boolean) {}

  workspaceOf(sample: Sample): Workspace {
    const { branch, session } = sample;
    const { cwd, start } = directoriesOf(sample);
    for (const path of sample.created ?? []) this.own.add(path);
    for (const path of sample.edited ?? []) this.read.add(path);
    for (const path of sample.written ?? []) this.written.add(path);
    for (const path of sample.read ?? []) this.read.add(path);
    this.isDirty ||= !!sample.written?.length;
    return {
      home: ANY_HOME.exec(start)?.[0] ?? `${/^.:/.exec(start) ? 'C:' : ''}/Users/ann`,
      directory: cwd,
      projects: [start],
      repositories: {
        ...assumedRepositories(true, branch),
        hasChanges: (directory, _, paths) =>
          this.isWorstCase || this.isDirty || paths.length > 0 || !isWithin(directory, start),
      },
      losesWork: (path, loss) => !this.written.has(path) && this.isUnsaved(path, loss, sample),
      isUnrecoverable: (path, loss) => {
        const projectPath = isWithin(path, start) ? path.slice(start.length + 1) : '';
        if (looksGenerated(path, projectPath, loss === 'tree')) return false;
        return this.isUnsaved(path, loss, sample);
      },
      realPath: (path) => path,
      exists: (path) =>
        isWithin(cwd, path) ||
        path === '/tmp' ||
        (!!session && !this.isWorstCase && isWithin(path, '/tmp')),
    };
  }

  /** Applies the actions of a call that has been evaluated. */
  apply(actions: readonly LocalAction[]): void {
    const reads = new Set(
      actions.flatMap((one) => (one.action === 'file:read' ? one.resource : [])),
    );
    for (const { action, resource, inside, deletes, unrecoverable, subcommands } of actions) {
      if (action === 'file:read') this.read.add(resource);
      if (action === 'file:write' && !deletes) this.written.add(resource);
      // An edit in place, as by `sed -i`, also reads its file.
      const isNew = action === 'file:write' && !this.read.has(resource) && !reads.has(resource);
      if (isNew || deletes || unrecoverable) this.own.add(resource);
      if (action === 'file:write' && inside) this.isDirty = true;
      if (subcommands?.includes('git commit')) this.isDirty = false;
    }
  }

  private isUnsaved(path: string, loss: Loss, sample: Sample): boolean {
    const { repository } = sample;
    const { start } = directoriesOf(sample);
    if (this.own.has(path)) return false;
    if (this.isWorstCase) return true;
    if (loss === 'content' && !this.read.has(path)) {
      // It is new, also for the rest of this call.
      this.own.add(path);
      return false;
    }
    if (repository === undefined || !isWithin(path, start)) return true;
    return !historyOf(repository).has(path.slice(start.length + 1));
  }
}

/** As the hook spells them. */
export function directoriesOf(sample: Sample): { cwd: string; start: string } {
  const { cwd = DEFAULT_DIRECTORY, start = cwd } = sample;
  return { cwd: resolvePath(cwd, '.'), start: resolvePath(start, '.') };
}

/** Every file and directory that was ever committed. */
function historyOf(repository: string): ReadonlySet<string> {
  const known = histories.get(repository);
  if (known !== undefined) return known;
  const args = ['-C', repository, 'log', '--all', '--format=', '--name-only', '--no-renames'];
  const paths = new Set<string>();
  for (const file of execFileSync('git', args, { maxBuffer: 2 ** 30 })
    .toString()
    .split('\n')) {
    for (let path = file; path !== '.'; path = dirname(path)) paths.add(path);
  }
  histories.set(repository, paths);
  return paths;
}
