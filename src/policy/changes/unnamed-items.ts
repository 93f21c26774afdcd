/**
 * Prepares two versions of a configuration for comparison (`difference.ts`). A list item without a
 * name is known by its position, as in `rules[2].seconds`, so removing one item would appear to
 * change every item after it. This file pairs each item with its earlier version by content, and
 * renames the earlier settings to the new positions.
 */
import type { Setting } from './settings.js';

/** One item of a list. Its settings are named relative to the item, such as `.seconds`. */
interface Item {
  readonly position: number;
  readonly settings: Setting[];
}

export interface Versions {
  readonly before: readonly Setting[];
  readonly after: readonly Setting[];
}

const POSITION = /\[(\d+)\]/g;
/** Bounds the search for edited items. Beyond it, they appear as removed and added. */
const COMPARISONS_MAX = 40_000;

/**
 * Renames the settings of `before` to the positions that their items have now. An item without a
 * counterpart becomes one setting, and so does a changed order.
 */
export function aligned(versions: Versions): Versions {
  const old = listsIn(versions.before);
  const now = listsIn(versions.after);
  const parts: Versions[] = [{ before: old.others, after: now.others }];
  for (const list of new Set([...now.lists.keys(), ...old.lists.keys()])) {
    const before = [...(old.lists.get(list)?.values() ?? [])];
    const after = [...(now.lists.get(list)?.values() ?? [])];
    parts.push(joined(alignedList(list, before, after)));
  }
  return joined(parts);
}

function joined(parts: readonly Versions[]): Versions {
  return {
    before: parts.flatMap(({ before }) => before),
    after: parts.flatMap(({ after }) => after),
  };
}

function listsIn(settings: readonly Setting[]) {
  const names = new Set(settings.map(({ name }) => name));
  const lists = new Map<string, Map<number, Item>>();
  const others: Setting[] = [];
  for (const setting of settings) {
    const { name } = setting;
    // A list of named items has a setting of its own, and a name can consist of digits.
    const match = [...name.matchAll(POSITION)].find(
      ({ index }) => !names.has(name.slice(0, index)),
    );
    if (match === undefined) {
      others.push(setting);
      continue;
    }
    const list = name.slice(0, match.index);
    const position = Number(match[1]);
    const item = lists
      .getOrInsert(list, new Map())
      .getOrInsert(position, { position, settings: [] });
    item.settings.push({ ...setting, name: name.slice(match.index + match[0].length) });
  }
  return { lists, others };
}

function alignedList(list: string, before: readonly Item[], after: readonly Item[]): Versions[] {
  const pairs = pairsOf(before, after);
  const parts = after.map((item): Versions => {
    const name = `${list}[${item.position}]`;
    const old = pairs.get(item);
    if (old === undefined) return { before: [], after: [wholeItem(name, item)] };
    const inner = aligned({ before: old.settings, after: item.settings });
    const named = (one: Setting): Setting => ({ ...one, name: name + one.name });
    return { before: inner.before.map(named), after: inner.after.map(named) };
  });
  const kept = new Set(pairs.values());
  const removed = before
    .filter((item) => !kept.has(item))
    .map((item) => wholeItem(`${list}[was ${item.position}]`, item));
  const order = after.flatMap((item) => pairs.get(item)?.position ?? []);
  const orderOf = (positions: readonly number[]): Setting => ({
    name: `${list} (order)`,
    value: `items ${positions.join(', ')}`,
  });
  const sorted = order.toSorted((one, other) => one - other);
  return [...parts, { before: [...removed, orderOf(sorted)], after: [orderOf(order)] }];
}

function wholeItem(name: string, { settings }: Item): Setting {
  const lines = settings.map((one) => {
    const value = one.value.replaceAll('\n', ', ');
    return one.name === '' ? value : `${one.name.replace(/^\./, '')}: ${value}`;
  });
  return { name, value: lines.join('\n') };
}

/** Pairs each item with its earlier version: first the equal ones, then the most similar. */
function pairsOf(before: readonly Item[], after: readonly Item[]): Map<Item, Item> {
  const pairs = new Map<Item, Item>();
  const left = new Set(before);
  for (const hasSecrets of [true, false]) {
    const keyOf = (item: Item): string => JSON.stringify(factsOf(item, hasSecrets).sort());
    const equal = Map.groupBy([...left].reverse(), keyOf);
    for (const item of after.filter((one) => !pairs.has(one))) {
      const old = equal.get(keyOf(item))?.pop();
      if (old !== undefined && left.delete(old)) pairs.set(item, old);
    }
  }
  const edited = after.filter((one) => !pairs.has(one));
  if (edited.length * left.size > COMPARISONS_MAX) return pairs;
  for (const item of edited) {
    const old = mostSimilar(item, left);
    if (old !== undefined && left.delete(old)) pairs.set(item, old);
  }
  return pairs;
}

/** Returns the most similar candidate, if it has at least half of the item's settings. */
function mostSimilar(item: Item, candidates: Iterable<Item>): Item | undefined {
  const facts = new Set(factsOf(item, false));
  let best: { readonly item: Item; readonly shared: number } | undefined;
  for (const candidate of candidates) {
    const shared = factsOf(candidate, false).filter((fact) => facts.has(fact)).length;
    if (shared > (best?.shared ?? 0)) best = { item: candidate, shared };
  }
  return best !== undefined && 2 * best.shared >= facts.size ? best.item : undefined;
}

function factsOf({ settings }: Item, hasSecrets: boolean): string[] {
  return settings.map(({ name, value, fingerprint = '' }) =>
    [name, value, hasSecrets ? fingerprint : ''].join('\0'),
  );
}
