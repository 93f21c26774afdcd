/**
 * Removes the values at given paths from JSON or YAML. YAML is read by its indentation, because the
 * hook would otherwise have to load a parser for every call.
 */
import { fromJson } from '#runtime/json.js';

/** Stands for every key or index. */
export const ANY = Symbol('any');

type Step = string | number | typeof ANY;
export type KeyPath = readonly Step[];

interface Level {
  readonly indent: number;
  readonly step: string | number;
}

/** The indentation with any dashes of items, the key, and the value. */
const LINE = /^((?:\s|-(?=\s|$))*)(?:("[^"]*"|'[^']*'|[^\s"'#[{][^:]*):(?=\s|$))?(.*)$/s;

/** Throws for a text that starts like JSON and is none. */
export function withoutPaths(text: string, paths: readonly KeyPath[]): string {
  if (paths.length === 0) return text;
  if (!/^\s*[[{]/.test(text)) return withoutLines(text, paths);
  return JSON.stringify(paths.reduce(withoutValue, fromJson(text)), undefined, 2);
}

function withoutValue(value: unknown, [step, ...rest]: KeyPath): unknown {
  if (step === undefined) return null;
  if (typeof value !== 'object' || value === null) return value;
  const kept = (key: string | number, child: unknown): unknown =>
    isStep(step, key) ? withoutValue(child, rest) : child;
  if (Array.isArray(value)) return value.map((child, at) => kept(at, child));
  return Object.fromEntries(Object.entries(value).map(([key, child]) => [key, kept(key, child)]));
}

function withoutLines(text: string, paths: readonly KeyPath[]): string {
  const levels: Level[] = [];
  const isKept = (line: string): boolean => {
    if (/^\s*(?:#|$)/.test(line)) return true;
    const [, start = '', key, value = ''] = LINE.exec(line) ?? [];
    for (const { index } of start.matchAll(/-/g)) enterItem(levels, index);
    if (key !== undefined) {
      while ((levels.at(-1)?.indent ?? -1) >= start.length) levels.pop();
      levels.push({ indent: start.length, step: key.trim().replace(/^["']|["']$/g, '') });
    } else if (line.startsWith('---')) levels.length = 0;
    // A value in brackets, or a line of another format, can hold deeper keys that are not tracked.
    const isOpaque = key === undefined || value.trim() !== '';
    return !paths.some(
      (path) =>
        (isOpaque || levels.length >= path.length) &&
        levels.slice(0, path.length).every(({ step }, at) => isStep(path[at], step)),
    );
  };
  return text.split('\n').filter(isKept).join('\n');
}

/** The dash of an item can have the indentation of its list's key, so it counts as a bit deeper. */
function enterItem(levels: Level[], column: number): void {
  const indent = column + 0.5;
  while ((levels.at(-1)?.indent ?? -1) > indent) levels.pop();
  const previous = levels.at(-1)?.indent === indent ? levels.pop() : undefined;
  levels.push({ indent, step: Number(previous?.step ?? -1) + 1 });
}

function isStep(wanted: Step | undefined, step: string | number): boolean {
  return wanted === ANY || String(wanted) === String(step);
}
