/**
 * Searches older audit records and archives when the newest records do not fill the page. It sends
 * one request at a time, and the user can cancel or continue.
 */

import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { ResponseOf } from '#client/api/operations.js';
import { api, asApiError, get, type Query } from '../../api/client.js';
import { Notice } from '../../components/layout.js';
import { PAGE_ROWS } from '../../components/table.js';
import { type RecordPage, withSummaries } from './activity.js';
import { Omissions } from './omissions.js';

export type SearchedPage = RecordPage &
  Pick<ResponseOf<'GET /api/v1/audit'>, 'omitted' | 'searched'>;

interface Progress extends SearchedPage {
  /** Identifies the search that this belongs to. */
  readonly key: string;
  readonly state: 'running' | 'stopped' | 'done';
  readonly failure?: string | undefined;
}

export interface ArchiveSearch extends Progress {
  setState(state: Progress['state']): void;
}

/**
 * Returns the records of `live`, the polled first response, followed by the older ones found so
 * far. Returns undefined if `live` already fills the page or has no more records behind it.
 */
export function useArchiveSearch(
  filters: Query,
  cursor: number | undefined,
  live: SearchedPage | undefined,
): ArchiveSearch | undefined {
  const key = JSON.stringify([filters, cursor]);
  const [stored, setProgress] = useState<Progress>();
  const progress: Progress =
    stored?.key === key ? stored : { key, state: 'running', items: [], next: cursor };
  const hasMore = (live?.omitted ?? live?.next) !== undefined;
  const isNeeded = live !== undefined && hasMore && live.items.length < PAGE_ROWS;
  const isRunning = isNeeded && progress.state === 'running';
  useEffect(() => {
    if (!isRunning) return;
    let isCurrent = true;
    void nextStep(filters, progress).then((next) => isCurrent && setProgress(next));
    return () => {
      isCurrent = false;
    };
  }, [key, isRunning, progress.next]);
  if (!isNeeded) return undefined;
  const oldest = live.items.at(-1)?.seq ?? Infinity;
  return {
    ...progress,
    items: [...withSummaries(live), ...progress.items.filter(({ seq }) => seq < oldest)],
    next: progress.state === 'done' ? progress.next : undefined,
    setState: (state) => setProgress({ ...progress, state, failure: undefined }),
  };
}

async function nextStep(filters: Query, progress: Progress): Promise<Progress> {
  const { key, next: before } = progress;
  const query = { ...filters, archives: 'true', tail: PAGE_ROWS - progress.items.length, before };
  try {
    const page = await get(api('GET /api/v1/audit', { query }));
    const items = [...progress.items, ...withSummaries(page)];
    const omitted = [...(page.omitted ?? []), ...(progress.omitted ?? [])];
    const state = page.next === undefined || items.length >= PAGE_ROWS ? 'done' : 'running';
    return { key, state, items, omitted, next: page.next, searched: page.searched };
  } catch (error) {
    return { ...progress, state: 'stopped', failure: asApiError(error).message };
  }
}

export function SearchStatus({ of }: { readonly of: ArchiveSearch }): VNode | null {
  const { state, failure, searched, omitted = [], setState } = of;
  if (state === 'done' && omitted.length === 0) return null;
  const isRunning = state === 'running';
  return (
    <div class="pad">
      {state !== 'done' && (
        <div class="row">
          <span role="status">
            {isRunning ? 'Searching older records' : 'The search has stopped'}
            {searched !== undefined && `: ${Math.floor(100 * searched)}% of the archives`}
          </span>
          <button type="button" onClick={() => setState(isRunning ? 'stopped' : 'running')}>
            {isRunning ? 'Cancel' : 'Continue'}
          </button>
        </div>
      )}
      {failure && <Notice tone="danger" title={failure} />}
      <Omissions title="Some records could not be searched" of={omitted} />
    </div>
  );
}
