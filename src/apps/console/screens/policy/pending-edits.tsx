/** The card of requested policy changes that are not in effect: still pending, or failed. */

import type { VNode } from 'preact';
import { api } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import type { PolicyEdit } from '../../api/types.js';
import { Badge, Card, Named } from '../../components/layout.js';
import { visible } from '../../text/format.js';

function statusOf({ detail, method, pullRequest }: PolicyEdit): string {
  const problem = detail ?? pullRequest?.error;
  if (problem !== undefined) return problem;
  if (method === 'manual') return 'it awaits a hand edit of the file';
  if (pullRequest === undefined) return 'it is being written';
  if (pullRequest.state === 'pending') return 'its pull request is being opened';
  return pullRequest.state === 'open' ? 'it awaits review' : 'it awaits deployment';
}

/** Lists the changes to `files`, or to all files by default. */
export function PendingEdits({ files }: { readonly files?: readonly string[] }): VNode | null {
  const all = useResource(api('GET /api/v1/policy/edits')).data?.items ?? [];
  // Only the newest attempt at a change can still need attention, and a closed one needs none.
  const hasFailed = (one: PolicyEdit): boolean =>
    one.state === 'abandoned' &&
    one.pullRequest?.state !== 'closed' &&
    one === all.find(({ summary }) => summary === one.summary);
  const shown = all.filter(
    (one) => (files?.includes(one.file) ?? true) && (one.state === 'pending' || hasFailed(one)),
  );
  if (shown.length === 0) return null;
  return (
    <Card title="Requested changes">
      <ul class="list">
        {shown.map((one) => (
          <li key={one.id}>
            <Named sub={`By ${one.by}; ${statusOf(one)}`}>
              {one.pullRequest?.url ? (
                <a href={one.pullRequest.url} target="_blank" rel="noreferrer">
                  {visible(one.summary)}
                </a>
              ) : (
                visible(one.summary)
              )}
            </Named>
            {one.state === 'pending' ? (
              <Badge tone="info">Pending</Badge>
            ) : (
              <Badge tone="warning">Not applied</Badge>
            )}
          </li>
        ))}
      </ul>
    </Card>
  );
}
