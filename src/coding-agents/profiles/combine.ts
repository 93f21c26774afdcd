/** Combines two values of one key, so that the result is at least as strict as both. */
import { isRecord } from '#runtime/json.js';
import { compareVersions } from './client-version.js';
import type { Merge } from './key-rule.js';

/** An `earlier` value of another type, which only a user's own file can have, stays. */
export function combine(merge: Merge, earlier: unknown, later: unknown): unknown {
  if (typeof merge !== 'string') {
    const rankOf = (value: unknown): number => merge.indexOf(value as string);
    return rankOf(later) < rankOf(earlier) ? later : earlier;
  }
  if (merge === 'highest' || merge === 'lowest') {
    const order = compareVersions(String(later), String(earlier));
    return (merge === 'highest' ? order > 0 : order < 0) ? later : earlier;
  }
  if (merge === 'one' || !Array.isArray(earlier) || !Array.isArray(later)) return earlier;
  if (merge === 'all') return [...earlier, ...without(later, earlier)];
  return merge === 'models' ? modelsOfBoth(earlier, later) : serversOfBoth(earlier, later);
}

/** The distinct items that `others` lacks. */
export function without(items: readonly unknown[], others: readonly unknown[]): unknown[] {
  const seen = new Set(others.map((item) => JSON.stringify(item)));
  return items.filter((item) => {
    const text = JSON.stringify(item);
    return !seen.has(text) && seen.add(text);
  });
}

/** As in Claude Code, `sonnet` and `claude-sonnet-5` both allow `claude-sonnet-5-5`. */
function modelsOfBoth(one: readonly unknown[], other: readonly unknown[]): unknown[] {
  const stem = (name: unknown): string => `${String(name).replace(/^claude-/, '')}-`;
  const allowedBy = (list: readonly unknown[]) => (name: unknown) =>
    list.some((entry) => stem(name).startsWith(stem(entry)));
  return without([...one.filter(allowedBy(other)), ...other.filter(allowedBy(one))], []);
}

/**
 * Claude Code matches a server by name only while the list has no entry with a URL or a command. If
 * the last of those is dropped, the names would admit more than before, so they are dropped too.
 */
function serversOfBoth(one: readonly unknown[], other: readonly unknown[]): unknown[] {
  const common = without(one, without(one, other));
  const has = (key: string) => (item: unknown) => isRecord(item) && key in item;
  const isLost = (key: string): boolean =>
    [...one, ...other].some(has(key)) && !common.some(has(key));
  const keepsNames = !isLost('serverUrl') && !isLost('serverCommand');
  return keepsNames ? common : common.filter((item) => !has('serverName')(item));
}
