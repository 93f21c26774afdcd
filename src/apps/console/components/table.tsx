/** Tables of polled rows, with server-side paging. On a phone, each row becomes a card. */

import type { ComponentChildren, VNode } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { useLocation } from 'preact-iso/router';
import type { ApiRequest } from '#client/api/operations.js';
import { type Query, withQuery } from '../api/client.js';
import { type Resource, useResource } from '../api/resource.js';
import { changedUrl } from './filters.js';
import { Heading, type Sorting, SortMenu } from './sorting.js';
import { View } from './view.js';

/** The URL parameter of a table's page. `changedUrl` recognizes it by the ending `cursor`. */
export type CursorName = `${string}cursor`;

export const PAGE_ROWS = 50;

export interface Listed<Row> {
  readonly items: readonly Row[];
  readonly next?: string | number | undefined;
}

export type Column<Row> = readonly [
  heading: string,
  cell: (row: Row) => ComponentChildren,
  style?: 'number' | 'actions' | 'wide' | 'usage',
];

interface RowsProps<Row> {
  readonly label: string;
  readonly columns: readonly Column<Row>[];
  readonly keyOf: (row: Row) => string;
  /** Adds sort controls. The table does not sort: the rows must arrive in the selected order. */
  readonly sorting?: Sorting | undefined;
}

export interface TableProps<Row> extends RowsProps<Row> {
  readonly of: Resource<Listed<Row>>;
  readonly empty: ComponentChildren;
  /** The query parameter of this table's cursor, if a screen has several. */
  readonly cursor?: CursorName;
  readonly nextLabel?: string;
  readonly isFixed?: boolean;
  /** The parameters of the first and the next page, if the cursor alone does not select them. */
  readonly pages?: { readonly first: Query | undefined; readonly next: Query | undefined };
}

/** Polls the page of a list that the URL's cursor selects. */
export function usePage<Page extends { readonly items?: readonly unknown[] | undefined }>(
  list: ApiRequest<Page> | undefined,
  cursor: CursorName = 'cursor',
  rows = PAGE_ROWS,
): Resource<Page> {
  const paging = { limit: rows, cursor: useLocation().query[cursor] };
  return useResource(list && { ...list, url: withQuery(list.url, paging) });
}

/** A plain table of rows that are already loaded. */
export function Rows<Row>(props: RowsProps<Row> & { readonly rows: readonly Row[] }): VNode {
  return (
    <div class="rows">
      <TableElement {...props} />
    </div>
  );
}

/** The bare table, which fits a narrow screen only inside an element of the class `rows`. */
function TableElement<Row>(props: RowsProps<Row> & { readonly rows: readonly Row[] }): VNode {
  const { label, columns, keyOf, rows, sorting } = props;
  return (
    <table aria-label={label}>
      <thead>
        <tr>
          {columns.map(([heading, , style]) => (
            <Heading key={heading} heading={heading} style={style} sorting={sorting} />
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr key={keyOf(row)}>
            {columns.map(([heading, cell, style]) => (
              <td key={heading} class={style} data-label={heading}>
                <div>{cell(row)}</div>
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/**
 * A table whose rows do not move under the user. While the pointer or the focus is in it, a poll
 * updates the cells, but new rows and a new order wait behind a "Show updates" button.
 */
function SteadyRows<Row>(props: TableProps<Row> & { readonly rows: readonly Row[] }): VNode {
  const { rows, keyOf, of, empty } = props;
  const box = useRef<HTMLDivElement>(null);
  const shown = useRef(rows);
  const [, setRenderCount] = useState(0);
  const render = (): void => setRenderCount((count) => count + 1);
  // A new filter, order or page always replaces the rows.
  const search = useRef(location.search);
  const isSameView = search.current === location.search;
  search.current = location.search;
  const isInUse = box.current?.querySelector('tbody:hover, tbody:focus-within') != null;
  const current = new Map(rows.map((row) => [keyOf(row), row]));
  shown.current =
    isSameView && isInUse && of.isPolled
      ? shown.current.map((row) => current.get(keyOf(row)) ?? row)
      : rows;
  const hasPendingUpdates = shown.current.map(keyOf).join() !== rows.map(keyOf).join();
  const showAll = (): void => {
    shown.current = rows;
    render();
  };
  return (
    <div class="rows" ref={box} onPointerLeave={render}>
      {props.sorting && rows.length > 1 && <SortMenu sorting={props.sorting} />}
      {shown.current.length === 0 ? empty : <TableElement {...props} rows={shown.current} />}
      {hasPendingUpdates && (
        <button type="button" class="held" onClick={showAll}>
          Show updates
        </button>
      )}
    </div>
  );
}

/** A list with its loading, empty and error states, and links to further pages. */
export function Table<Row>(props: TableProps<Row>): VNode {
  const { of, label, cursor = 'cursor', nextLabel = 'Next page', isFixed = false } = props;
  const position = useLocation().query[cursor];
  const { first, next } = props.pages ?? {
    first: position === undefined ? undefined : { [cursor]: undefined },
    next: of.data?.next === undefined ? undefined : { [cursor]: of.data.next },
  };
  return (
    <>
      <View of={of} isFixed={isFixed}>
        {({ items }) => <SteadyRows {...props} rows={items} />}
      </View>
      {(first || next) && (
        <nav class="pager" aria-label={`Pages of ${label}`}>
          {first && (
            <a class="button" href={changedUrl(first)}>
              First page
            </a>
          )}
          {next && (
            <a class="button" href={changedUrl(next)}>
              {nextLabel}
            </a>
          )}
        </nav>
      )}
    </>
  );
}
