/**
 * A list that is short enough to load whole, so that the browser searches, sorts and pages it. If
 * the server has more rows, those controls are left out, because they would miss some.
 */
import type { ComponentChildren, VNode } from 'preact';
import { useLocation } from 'preact-iso/router';
import { mapped } from '../api/resource.js';
import { changedUrl, TextFilter } from './filters.js';
import { Empty, Notice } from './layout.js';
import { bothWays, type Sorting, useOrder } from './sorting.js';
import { PAGE_ROWS, Table, type TableProps, usePage } from './table.js';

/** The largest page of most routes. */
export const WHOLE_ROWS = 500;
const COLLATOR = new Intl.Collator('en', { numeric: true });

/** Text sorts ascending first, and numbers descending. Rows without a value come last. */
type SortValue = string | number | undefined;
export type Sorts<Row> = Readonly<Record<string, (row: Row) => SortValue>>;

export interface Search<Row> {
  readonly placeholder: string;
  /** The texts to search. The first is the row's name, which is suggested. */
  readonly textsOf: (row: Row) => readonly (string | undefined)[];
  /** The caller also sends the text to the server, so a list of any length can be searched. */
  readonly isOnServer?: boolean;
}

interface ListProps<Row> extends TableProps<Row> {
  /** The value to sort by, for each heading of a sortable column. */
  readonly sorts?: Sorts<Row>;
  readonly search?: Search<Row> | undefined;
  /** Further filters, which the caller applies. */
  readonly filters?: ComponentChildren;
  /** Rows are missing, although there is no next page. */
  readonly isPartial?: boolean;
  readonly pageRows?: number;
}

/** Polls as many rows as one request returns. */
export const useList: typeof usePage = (list, cursor, rows = WHOLE_ROWS) =>
  usePage(list, cursor, rows);

export function timeOf(at: string | null | undefined): number | undefined {
  return at ? Date.parse(at) : undefined;
}

export function includesText(text: string | undefined, part: string): boolean {
  return text?.toLowerCase().includes(part.toLowerCase()) ?? false;
}

const keyOf = (heading: string): string => heading.toLowerCase().replaceAll(' ', '-');

/** Returns the two orders of each sortable column, for the URL parameter `name`. */
function sortingOf<Row>(name: string, sorts: Sorts<Row>, rows: readonly Row[]): Sorting {
  const orders = Object.entries(sorts).map(([heading, sortValue]) => {
    const isNumeric = rows.some((row) => typeof sortValue(row) === 'number');
    return [heading, bothWays(keyOf(heading), isNumeric)];
  });
  return { name, orders: Object.fromEntries(orders) };
}

/** Sorts by an order from the URL, such as `last-seen`, or `-last-seen` for descending. */
function sorted<Row>(rows: readonly Row[], sorts: Sorts<Row>, order = ''): readonly Row[] {
  const sign = order.startsWith('-') ? -1 : 1;
  const [, sortValue] =
    Object.entries(sorts).find(([one]) => keyOf(one) === order.replace(/^-/, '')) ?? [];
  if (sortValue === undefined) return rows;
  return rows.toSorted((left, right) => {
    const one = sortValue(left);
    const other = sortValue(right);
    if (one === undefined || other === undefined)
      return Number(one === undefined) - Number(other === undefined);
    return (
      sign * (typeof one === 'number' ? one - Number(other) : COLLATOR.compare(one, String(other)))
    );
  });
}

/**
 * A table with search, sorting and paging, for the rows that `props.of` has loaded.
 *
 * Its state is in the URL, and there are two levels of paging. `cursor` selects the server's page
 * of up to `WHOLE_ROWS` rows, and `row-cursor` is the first row shown from that page. `q` is the
 * search, and `sort` the order. All share the prefix of `props.cursor`, so that a screen can have
 * several lists: `requests-q` goes with `requests-cursor`.
 */
export function List<Row>(props: ListProps<Row>): VNode {
  const { of: page, sorts, search, filters, cursor = 'cursor', isPartial = false } = props;
  const { query } = useLocation();
  const prefix = cursor.replace(/cursor$/, '');
  const rowCursor = `${prefix}row-cursor`;
  const { items = [], next } = page.data ?? {};
  const hasAllRows = !isPartial && next === undefined && query[cursor] === undefined;
  const isSearchable = hasAllRows || search?.isOnServer === true;
  const requestedSearch = (search && query[`${prefix}q`]) || '';
  const appliedSearch = isSearchable ? requestedSearch : '';
  const localSorting = hasAllRows && sorts ? sortingOf(`${prefix}sort`, sorts, items) : undefined;
  const matchingRows = items.filter(
    (row) => !appliedSearch || search?.textsOf(row).some((one) => includesText(one, appliedSearch)),
  );
  const rows = sorted(matchingRows, sorts ?? {}, useOrder(localSorting));
  const from = Math.max(0, Math.trunc(Number(query[rowCursor])) || 0);
  const to = from + (props.pageRows ?? PAGE_ROWS);
  const firstPageQuery = { [cursor]: undefined, [rowCursor]: undefined };
  const nextServerPageQuery =
    next === undefined ? undefined : { ...firstPageQuery, [cursor]: next };
  const suggestions = matchingRows.flatMap((row) => search?.textsOf(row)[0] ?? []);
  const hasSearch =
    search !== undefined && isSearchable && (items.length > 0 || appliedSearch !== '');
  const noMatch = (
    <Empty icon="search" title="Nothing matches">
      <a href={changedUrl({ [`${prefix}q`]: undefined })}>Clear the search</a>
    </Empty>
  );
  return (
    <>
      {(hasSearch || filters) && (
        <div class="filters">
          {hasSearch && (
            <TextFilter
              name={`${prefix}q`}
              label="Search"
              placeholder={search.placeholder}
              suggestions={suggestions}
            />
          )}
          {filters}
        </div>
      )}
      {requestedSearch !== appliedSearch && (
        <Notice tone="warning" title="This list is too long to search">
          It also shows rows that do not match “{requestedSearch}”.
        </Notice>
      )}
      <Table
        {...props}
        of={mapped(page, () => ({ items: rows.slice(from, to) }))}
        sorting={localSorting ?? props.sorting}
        empty={appliedSearch ? noMatch : props.empty}
        pages={{
          first: from > 0 || query[cursor] !== undefined ? firstPageQuery : undefined,
          next: to < rows.length ? { [rowCursor]: to } : nextServerPageQuery,
        }}
      />
    </>
  );
}
