/** Finds the links through which a recursive delete leaves its tree. To Node, a junction is one. */
import { readdirSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { isWithin } from '#coding-agents/hooks/places.js';
import { systemClock } from '#runtime/time/clock.js';
import { attempt } from '../attempt.js';
import { realPathOf, Search, statsOf } from './disk.js';

/** For all paths of one tool call together. */
const DEADLINE_MS = 3_000;
/** Each becomes an action or two. */
const TARGETS_MAX = 100;

export class Junctions {
  private deadlineMs: number | undefined;

  /** Includes the targets of links in those targets. Undefined beyond a limit. */
  targetsOf(pattern: string): string[] | undefined {
    this.deadlineMs ??= systemClock.monotonicMs() + DEADLINE_MS;
    const search = new Search();
    const tops = search.matching(pattern);
    if (search.isExhausted) return undefined;
    const links = tops.filter((path) => statsOf(path)?.isSymbolicLink());
    const trees = tops.filter((path) => statsOf(path)?.isDirectory()).map(realPathOf);
    const folders = [...trees];
    const targets: string[] = [];
    while (links.length + folders.length > 0) {
      if (systemClock.monotonicMs() > this.deadlineMs || targets.length > TARGETS_MAX)
        return undefined;
      const folder = folders.pop();
      if (folder !== undefined) {
        addEntries(folder, folders, links);
        continue;
      }
      const target = realPathOf(links.pop() ?? '');
      if (trees.some((tree) => isWithin(target, tree)) || !statsOf(target)?.isDirectory()) continue;
      for (const list of [trees, folders, targets]) list.push(target);
    }
    return targets;
  }
}

function addEntries(folder: string, folders: string[], links: string[]): void {
  const isInstalled = isPackage(folder);
  for (const entry of attempt(() => readdirSync(folder, { withFileTypes: true })) ?? []) {
    const path = join(folder, entry.name);
    // A listing reports every reparse point as a link, even a folder of OneDrive.
    const kind = entry.isSymbolicLink() ? statsOf(path) : entry;
    if (kind?.isSymbolicLink()) links.push(path);
    // Packages have most of a project's folders, and their managers link only whole packages.
    else if (kind?.isDirectory() && (!isInstalled || entry.name === 'node_modules'))
      folders.push(path);
  }
}

function isPackage(folder: string): boolean {
  const parent = dirname(folder);
  const container = basename(parent).startsWith('@') ? dirname(parent) : parent;
  return basename(container) === 'node_modules' && !/^[.@]/.test(basename(folder));
}
