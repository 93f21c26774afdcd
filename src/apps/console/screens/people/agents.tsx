/** The agents that have acted for a user, derived from recent decisions in the audit log. */
import type { VNode } from 'preact';
import { api, path } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import { Card, Named } from '../../components/layout.js';
import { PAGE_ROWS } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { fieldOf } from '../audit/sentences.js';

/** Shows nothing unless a recent decision names both the user and an agent. For auditors. */
export function Agents({ user }: { readonly user: string }): VNode | null {
  const url = api('GET /api/v1/audit', {
    query: { kind: 'decision.made', target: user, tail: PAGE_ROWS },
  });
  const records = useResource(url, 0).data?.items ?? [];
  const ofAgents = records.filter((record) =>
    /(^|::)Agent$/.test(fieldOf(record, 'principal.type')),
  );
  const newest = new Map(
    ofAgents.toReversed().map((record) => [fieldOf(record, 'principal.id'), record.at]),
  );
  if (newest.size === 0) return null;
  return (
    <Card title="Agents" note="Seen in this user’s recent authorization requests.">
      <ul class="list">
        {[...newest].map(([id, at]) => (
          <li key={id}>
            <Named>
              <a href={path`/console/kill-list/agent/${id}`}>{id}</a>
            </Named>
            <Time at={at} />
          </li>
        ))}
      </ul>
    </Card>
  );
}
