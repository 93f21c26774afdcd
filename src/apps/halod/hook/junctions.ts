/**
 * Finds the directories outside a tree that a recursive delete would reach through links, such as
 * the junctions of Windows. Node reports a junction as a symbolic link.
 */
import { readdirSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { isWithin } from '#coding-agents/hooks/places.js';
import { systemClock } from '#runtime/time/clock.js';
import { attempt } from '../attempt.js';
import { realPathOf, Search, statsOf } from './disk.js';

/** The time for searching all paths of one tool call. */
const DEADLINE_MS = 3_000;
/** The most link targets that are reported. Each adds an action or two to the call. */
const TARGETS_MAX = 100;

export class Junctions {
  private deadlineMs: number | undefined;

  /**
   * Returns the directories that links in the matching trees lead to, including links within those
   * directories. Undefined if the search exceeds a limit.
   */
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
