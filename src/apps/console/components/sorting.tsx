/** The sort controls of a table. The order is a parameter in the URL. */
import type { VNode } from 'preact';
import { useLocation } from 'preact-iso/router';
import { changedUrl, SelectFilter } from './filters.js';

/** A value of the parameter, and the direction in which it sorts its column. */
export type Order = readonly [value: string, direction: 'ascending' | 'descending'];

export interface Sorting {
  /** The query parameter. */
  readonly name: string;
  /** The value that applies without the parameter, if it is one of `orders`. */
  readonly standard?: string;
  /** The orders of each sortable column, by heading. Selecting the heading cycles through them. */
  readonly orders: Readonly<Record<string, readonly Order[]>>;
}

export function bothWays(key: string, isDescendingFirst = false): Order[] {
  const orders: Order[] = [
    [key, 'ascending'],
    [`-${key}`, 'descending'],
  ];
  return isDescendingFirst ? orders.reverse() : orders;
}

/** The order that the URL selects. An unknown value counts as the standard one. */
export function useOrder(sorting: Sorting | undefined): string | undefined {
  const value = useLocation().query[sorting?.name ?? ''];
  const isKnown = Object.values(sorting?.orders ?? {}).some((all) =>
    all.some(([one]) => one === value),
  );
  return isKnown ? value : sorting?.standard;
}

interface HeadingProps {
  readonly heading: string;
  readonly style: string | undefined;
  readonly sorting: Sorting | undefined;
}

export function Heading({ heading, style, sorting }: HeadingProps): VNode {
  const current = useOrder(sorting);
  const orders = sorting?.orders[heading] ?? [];
  const at = orders.findIndex(([value]) => value === current);
  const [next] = orders[(at + 1) % orders.length] ?? [];
  return (
    <th scope="col" class={style} aria-sort={orders[at]?.[1]}>
      {sorting && next !== undefined ? (
        <a href={changedUrl({ [sorting.name]: next === sorting.standard ? undefined : next })}>
          {heading}
        </a>
      ) : (
        <span class={style === 'actions' ? 'unseen' : undefined}>{heading}</span>
      )}
    </th>
  );
}

/** A menu of the orders, which replaces the column headings where rows are shown as cards. */
export function SortMenu({
  sorting: { name, standard, orders },
}: {
  readonly sorting: Sorting;
}): VNode {
  const choices = Object.entries(orders).flatMap(([heading, all]) =>
    all.map(
      ([value, direction]) =>
        [value === standard ? '' : value, `${heading}, ${direction}`] as const,
    ),
  );
  return (
    <div class="filters sort-menu">
      <SelectFilter
        name={name}
        label="Sort by"
        choices={standard === undefined ? [['', 'Default'], ...choices] : choices}
      />
    </div>
  );
}
