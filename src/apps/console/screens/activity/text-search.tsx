/**
 * The activity log's text search. Each request searches only a part of the calls, so this keeps
 * requesting the next part until the page is full, and lets the user cancel or continue.
 */

import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { ResponseOf } from '#client/api/operations.js';
import { api, asApiError, get, type Query } from '../../api/client.js';
import { mapped, type Resource, useResource } from '../../api/resource.js';
import type { ActivityCall } from '../../api/types.js';
import { Notice } from '../../components/layout.js';
import { type Listed, PAGE_ROWS } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { counted } from '../../text/format.js';

type CallPage = ResponseOf<'GET /api/v1/calls'>;

interface Progress extends CallPage {
  /** The first response, which identifies the search. */
  readonly first: CallPage;
  readonly isStopped?: boolean;
  readonly failure?: string | undefined;
}

interface TextSearch {
  readonly page: Resource<Listed<ActivityCall>>;
  readonly status: VNode | undefined;
}

/** Runs the search, if there is a filter. It is not polled, because it can read a week of calls. */
export function useTextSearch(filter: Query | undefined, cursor: string | undefined): TextSearch {
  const url =
    filter && api('GET /api/v1/calls', { query: { ...filter, limit: PAGE_ROWS, cursor } });
  const page = useResource(url, 0);
  const first = filter && page.data;
  const [stored, setProgress] = useState<Progress>();
  const progress = first && (stored?.first === first ? stored : { ...first, first });
  const isOpen = progress?.next !== undefined && progress.items.length < PAGE_ROWS;
  const isRunning = isOpen && !progress.isStopped;
  useEffect(() => {
    if (!isRunning || filter === undefined) return;
    let isCurrent = true;
    void nextStep(filter, progress).then((next) => isCurrent && setProgress(next));
    return () => {
      isCurrent = false;
    };
  }, [first, isRunning, progress?.next]);
  if (progress === undefined) return { page, status: undefined };
  const { searchedTo, unsearched = 0, failure } = progress;
  const toggle = () => setProgress({ ...progress, isStopped: isRunning, failure: undefined });
  const status = (
    <div class="pad">
      {isOpen && (
        <div class="row">
          <span role="status">
            {isRunning ? 'Searching, and has reached ' : 'The search stopped at '}
            <Time at={searchedTo} />
          </span>
          <button type="button" onClick={toggle}>
            {isRunning ? 'Cancel' : 'Continue'}
          </button>
        </div>
      )}
      {failure && <Notice tone="danger" title={failure} />}
      {unsearched > 0 && (
        <Notice tone="warning" title={`${counted(unsearched, 'call')} could not be searched`}>
          The text was erased, was too large to record, or is in an archive of the audit log.
        </Notice>
      )}
    </div>
  );
  const hasStatus = isOpen || unsearched > 0;
  return { page: mapped(page, () => progress), status: hasStatus ? status : undefined };
}

async function nextStep(filter: Query, progress: Progress): Promise<Progress> {
  const { first, next: cursor, unsearched = 0 } = progress;
  const limit = PAGE_ROWS - progress.items.length;
  try {
    const page = await get(api('GET /api/v1/calls', { query: { ...filter, limit, cursor } }));
    const items = [...progress.items, ...page.items];
    return { ...page, first, items, unsearched: unsearched + (page.unsearched ?? 0) };
  } catch (error) {
    return { ...progress, isStopped: true, failure: asApiError(error).message };
  }
}
