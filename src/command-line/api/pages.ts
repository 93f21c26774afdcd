/**
 * Paging for commands that list things: the `--limit` option, fetching pages up to that limit, and
 * the note that more results exist.
 */

import { type ApiRequest, withQuery } from '#client/api/operations.js';
import type { GivenOptions, OptionSpec } from '../options/option-table.js';
import { parseWholeNumber } from '../options/option-values.js';
import { screenful } from '../program/screenful.js';
import { type Api, textOf } from './api.js';
import {
  type Received,
  type ResponseSchema,
  readAs,
  unexpectedResponse,
  type Widened,
} from './read-response.js';

/** The bounds of `--limit`. The maximum is high enough for a script to request everything. */
const LIMIT_BOUNDS = { min: 1, max: 1_000_000 };
const LIMIT_DEFAULT = '100';

export const LIMIT: OptionSpec<'limit'> = {
  name: 'limit',
  letter: 'n',
  value: 'N',
  help: `Maximum number of results (default ${LIMIT_DEFAULT}, or a screenful on a terminal)`,
};

export function limitOf(given: GivenOptions<string>): number {
  return parseWholeNumber('--limit', given.text('limit') ?? LIMIT_DEFAULT, LIMIT_BOUNDS);
}

/** What every paged route returns. */
interface Page<Item> {
  readonly items?: readonly Item[] | undefined;
  readonly next?: string | undefined;
}

interface Paging<Whole> {
  /** The number of items to fetch in all. */
  readonly limit: number;
  /** The route's largest page. */
  readonly pageLimitMax: number;
  /** Receives each page, for its fields other than the items. */
  readonly onPage?: ((page: Widened<Whole>) => void) | undefined;
}

/** Up to `limit` items, over as many pages as that takes. `request` has no limit and no cursor. */
export async function fetchItems<Schema extends ResponseSchema, Whole extends Page<Schema['TYPE']>>(
  api: Api,
  request: ApiRequest<Whole>,
  schema: Schema,
  { limit, pageLimitMax, onPage }: Paging<Whole>,
): Promise<{ readonly items: readonly Received<Schema>[]; readonly more: boolean }> {
  const items: Received<Schema>[] = [];
  let cursor: string | undefined;
  do {
    const paging = { limit: Math.min(pageLimitMax, limit - items.length), cursor };
    const received = await api.send({ ...request, url: withQuery(request.url, paging) });
    const page = received as Page<unknown>;
    if (!Array.isArray(page.items)) throw unexpectedResponse('/items');
    items.push(...page.items.map((item) => readAs(schema, item)));
    onPage?.(received);
    cursor = textOf(page.next);
  } while (cursor !== undefined && items.length < limit);
  return { items, more: cursor !== undefined };
}

export function moreText(more: boolean, limit: number): string {
  return more ? `More results are available: use --limit ${limit * 10}\n` : '';
}

/** A listing, and how to get more of it. Without `--limit`, a terminal gets one screenful. */
export function listingText<Item>(
  { items, more }: { readonly items: readonly Item[]; readonly more: boolean },
  limit: number,
  render: (items: readonly Item[]) => string,
  footer = '',
): string {
  const total = `${items.length}${more ? '+' : ''}`;
  return screenful(items.length, (shown) => {
    const rest =
      shown === items.length
        ? moreText(more, limit)
        : `Showing ${shown} of ${total}. For more, use --limit ${limit}.\n`;
    return render(items.slice(0, shown)) + rest + footer;
  });
}
