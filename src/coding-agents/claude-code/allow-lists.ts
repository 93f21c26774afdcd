/** Intersects two of Claude Code's allow lists, by the rules with which it matches their items. */

import { isRecord } from '#runtime/json.js';
import { without } from '../profiles/combine.js';

/**
 * Returns the models that both lists allow. `sonnet` and `claude-sonnet-5` both allow
 * `claude-sonnet-5-5`.
 */
export function modelsOfBoth(one: readonly unknown[], other: readonly unknown[]): unknown[] {
  const stem = (name: unknown): string => `${String(name).replace(/^claude-/, '')}-`;
  const allowedBy = (list: readonly unknown[]) => (name: unknown) =>
    list.some((entry) => stem(name).startsWith(stem(entry)));
  return without([...one.filter(allowedBy(other)), ...other.filter(allowedBy(one))], []);
}

/**
 * Returns the MCP servers that both lists allow. Claude Code matches a server by name only while
 * the list has no entry with a URL or a command. If the last of those is dropped, the names would
 * admit more than before, so they are dropped too.
 */
export function serversOfBoth(one: readonly unknown[], other: readonly unknown[]): unknown[] {
  const common = without(one, without(one, other));
  const has = (key: string) => (item: unknown) => isRecord(item) && key in item;
  const isLost = (key: string): boolean =>
    [...one, ...other].some(has(key)) && !common.some(has(key));
  const keepsNames = !isLost('serverUrl') && !isLost('serverCommand');
  return keepsNames ? common : common.filter((item) => !has('serverName')(item));
}
