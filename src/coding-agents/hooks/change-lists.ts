/**
 * Collects the changes of a script that has branches. The first list has the steps of all branches.
 * But a backup in a branch may never be made. So if a later step outside that branch changes the
 * original, the script gets a further list without the branch, which is checked on its own.
 */
import { posix } from 'node:path';
import type { ChangeSink, Condition, Content, FileChange } from './file-changes.js';
import { isWithin } from './places.js';

/** The most lists of one script, because each is played through. */
const LISTS_MAX = 8;
/** The most recent backups that each step is compared with. */
const BACKUPS_MAX = 256;

interface Branch extends Condition {
  /** The range of its steps in the first list. */
  readonly start: number;
  end?: number;
}

export class ChangeLists implements ChangeSink {
  private readonly steps: FileChange[];
  private readonly others: FileChange[][] = [];
  private readonly open: Branch[] = [];
  private backups: { readonly original: string; readonly branch: Branch }[] = [];

  constructor(private readonly newList: () => FileChange[]) {
    this.steps = newList();
  }

  enterBranch(condition: Condition): void {
    this.open.push({ ...condition, start: this.steps.length });
  }

  leaveBranch(): void {
    const branch = this.open.pop();
    if (branch !== undefined) branch.end = this.steps.length;
  }

  add(change: FileChange): void {
    const step = this.withoutIntact(change);
    for (const path of changedPathsOf(step)) this.doubtBackupsOf(path);
    for (const list of [this.steps, ...this.others]) list.push(step);
    if (step.kind === 'discard' || this.open.length === 0) return;
    for (const original of originalsOf(step)) {
      const isInvolved = (path: string): boolean =>
        isWithin(original, path) || isWithin(step.path, path);
      const branch = this.open.findLast(({ certain }) => !certain?.some(isInvolved));
      if (branch !== undefined) this.backups.push({ original, branch });
    }
    this.backups = this.backups.slice(-BACKUPS_MAX);
  }

  /** Turns a change of a file that is known to stay intact into one that appends nothing. */
  private withoutIntact(step: FileChange): FileChange {
    if (step.kind === 'discard') return step;
    const inFolder =
      step.kind === 'copy' ? posix.join(step.path, posix.basename(step.source.path)) : undefined;
    const path = this.open
      .flatMap(({ intact = [] }) => intact)
      .find((one) => one === step.path || one === inFolder);
    if (path === undefined) return step;
    return { kind: 'append', content: [], path, isTemporary: step.isTemporary };
  }

  /** Starts a list without each finished branch that has a backup of the path. */
  private doubtBackupsOf(path: string): void {
    if (this.others.length + 1 >= LISTS_MAX) return;
    const branches = new Set(
      this.backups
        .filter(({ original, branch }) => branch.end !== undefined && mayOverlap(original, path))
        .map(({ branch }) => branch),
    );
    this.backups = this.backups.filter(({ branch }) => !branches.has(branch));
    for (const { start, end = start } of branches
      .values()
      .take(LISTS_MAX - 1 - this.others.length)) {
      const list = this.newList();
      for (const step of this.steps.toSpliced(start, end - start)) list.push(step);
      this.others.push(list);
    }
  }
}

/** Returns the paths that can lose content in the step. */
function changedPathsOf(step: FileChange): string[] {
  if (step.kind === 'discard') return [step.directory];
  return step.kind === 'append' || step.kind === 'folder' ? [] : [step.path];
}

/** Returns the paths whose content the step writes somewhere. */
function originalsOf(step: FileChange): string[] {
  if (step.kind === 'copy') return [step.source.path];
  if (step.kind === 'edit') return step.backup === '' ? [] : [step.path];
  return 'content' in step ? patternsIn(step.content) : [];
}

function patternsIn(content: Content): string[] {
  const parts = new Set(content);
  for (const part of parts) if ('input' in part) for (const one of part.input) parts.add(one);
  return [...parts].flatMap((part) => ('pattern' in part ? part.pattern : []));
}

function mayOverlap(one: string, other: string): boolean {
  return isWithin(scopeOf(one), scopeOf(other)) || isWithin(scopeOf(other), scopeOf(one));
}

/** A pattern stands for everything in the folder before its first wildcard. */
function scopeOf(path: string): string {
  const at = path.search(/[*?[]/);
  return at < 0 ? path : posix.dirname(path.slice(0, at + 1));
}
