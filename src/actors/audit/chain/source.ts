/**
 * Audit log sources for `halo audit tail` and `export`: the interface, and the server-backed one.
 */

import type { EvidenceFilter } from '../../../audit-format/lookup.js';
import type { Api } from '../../../command-line/api.js';
import { readAs } from '../../../command-line/read-response.js';
import { auditPage } from './schemas.js';

/** What a record says, as far as it is one. */
export type Fields = Readonly<Record<string, unknown>>;

/**
 * What the filter wants: after a number in its order, or so many of the newest, the newest first,
 * and older ones than a number.
 */
export type PageQuery = { readonly filter: EvidenceFilter } & (
  | { readonly after: number }
  | { readonly tail: number; readonly before?: number }
);

/** Part of the chain. */
export interface Page {
  readonly items: readonly Fields[];
  /** What `after` of the next page is, or `before` of a tail; absent at the end. */
  readonly next?: number;
  readonly headSeq: number;
}

/** The chain as JSON lines. */
export interface ExportedChain {
  /** Where a server makes the export it may end behind that: more is chained by then. */
  readonly headSeq: number;
  readonly pieces: AsyncIterable<Buffer>;
  /** Whether a checkpoint is made to end it; else it ends in whatever the head is. */
  readonly isSigned: boolean;
}

/** One way to the chain. */
export interface AuditSource {
  page(query: PageQuery): Promise<Page>;
  exported(): Promise<ExportedChain>;
}

/** As many as the server gives at once. */
export const PAGE_LIMIT = 500;

/** Rejects with `ApiError`. */
export function serverSource(api: Api): AuditSource {
  const page = async (query: PageQuery): Promise<Page> => {
    const value = await api.get(`/api/v1/audit?${queryText(query)}`);
    const { items, next, head } = readAs(auditPage, value);
    return { items, headSeq: head.seq, ...(next === undefined ? {} : { next }) };
  };
  return {
    page,
    exported: async () => {
      const { headSeq } = await page({ tail: 1, filter: {} });
      return { headSeq, pieces: api.stream('/api/v1/audit/export'), isSigned: true };
    },
  };
}

function queryText(query: PageQuery): string {
  const { kind, principal, decision, fromMs, untilMs } = query.filter;
  const fields = {
    ...('tail' in query ? { tail: query.tail, before: query.before } : { limit: PAGE_LIMIT }),
    ...('after' in query && query.after >= 0 ? { after: query.after } : {}),
    kind,
    principal: principal && `${principal.type}::"${principal.id}"`,
    decision,
    since: fromMs === undefined ? undefined : new Date(fromMs).toISOString(),
    until: untilMs === undefined ? undefined : new Date(untilMs).toISOString(),
  };
  return Object.entries(fields)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${name}=${encodeURIComponent(String(value))}`)
    .join('&');
}
