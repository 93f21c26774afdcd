/**
 * Cursor pagination. A route spreads `query` into its query schema and `next` into its response
 * schema. The cursor is opaque to clients and marks the end of the previous page.
 */
import { optional, type Struct } from 'superstruct';
import { HttpProblem } from '../problems/problem-details.js';
import { httpProblems } from '../problems/problems.js';
import { integerBetween, type Leaf, opaque } from '../schema/schema.js';
import { CURSOR_LENGTH_MAX, type Cursor, cursorText, parseCursor } from './page-cursor.js';

export interface CursorFormat<Position> {
  readonly lengthMax: number;
  readonly write: (place: Position) => string;
  /** Returns undefined, or throws `cursor_invalid`, unless `write` produced the text. */
  readonly read: (text: string) => Position | undefined;
}

/** The cursor of a list that is sorted by a text key: the previous page's last key. */
export const BY_KEY: CursorFormat<string> = {
  // The limit fits a full-length name in base64url. NFC can expand one character into three, of
  // four bytes each.
  lengthMax: 4_096,
  write: (key) => Buffer.from(key).toString('base64url'),
  read: (text) => {
    const key = Buffer.from(text, 'base64url').toString();
    return Buffer.from(key).toString('base64url') === text ? key : undefined;
  },
};

export interface KeyPage {
  /** The last key of the previous page; '' for the first page. */
  readonly after: string;
  readonly limit: number;
}

/** A position within one storage epoch. Cursors from another epoch must be rejected. */
export const BY_EPOCH_POSITION: CursorFormat<Cursor> = {
  lengthMax: CURSOR_LENGTH_MAX,
  write: cursorText,
  read: parseCursor,
};

export interface PageQuery {
  readonly limit?: number | undefined;
  readonly cursor?: string | undefined;
}

export interface Paging<Position> {
  readonly query: {
    readonly limit: Struct<number | undefined, Leaf>;
    readonly cursor: Struct<string | undefined, Leaf>;
  };
  readonly next: { readonly next: Struct<string | undefined, Leaf> };
  parse(query: PageQuery): { readonly limit: number; readonly after: Position | undefined };
  /** The `next` cursor for the page's last position. Pass undefined on the final page. */
  nextOf(last: Position | undefined): string | undefined;
  /**
   * Cuts a page. `found` must come from a query for `limit + 1` items, which reveals whether more
   * exist.
   */
  pageOf<Item>(
    found: readonly Item[],
    limit: number,
    positionOf: (item: Item) => Position,
  ): { readonly items: readonly Item[]; readonly next: string | undefined };
}

/**
 * Defines a list's pagination. `what` is the plural name of the items. Unless overridden, the
 * default page size is 100 and the maximum 500, which stays well under a megabyte even with
 * full-length names.
 */
export function paging<Position>(
  what: string,
  { lengthMax, write, read }: CursorFormat<Position>,
  { standard, most } = { standard: 100, most: 500 },
): Paging<Position> {
  return {
    query: {
      limit: optional(integerBetween(1, most, `${what} per page.`, standard)),
      cursor: optional(opaque(lengthMax, 'The `next` value of the previous page.')),
    },
    next: {
      next: optional(opaque(lengthMax, 'The cursor of the next page; absent on the last page.')),
    },
    parse: ({ limit = standard, cursor }) => {
      const after = cursor === undefined ? undefined : read(cursor);
      if (cursor !== undefined && after === undefined) throw cursorInvalid();
      return { limit, after };
    },
    nextOf: (last) => (last === undefined ? undefined : write(last)),
    pageOf: (found, limit, positionOf) => {
      const last = found.length > limit ? found[limit - 1] : undefined;
      return {
        items: found.slice(0, limit),
        next: last === undefined ? undefined : write(positionOf(last)),
      };
    },
  };
}

export function cursorInvalid(): HttpProblem {
  return new HttpProblem(httpProblems.cursor_invalid);
}
