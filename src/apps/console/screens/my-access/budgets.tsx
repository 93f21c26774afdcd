/** The signed-in user's limits and requests for more. */

import type { VNode } from 'preact';
import { api } from '../../api/client.js';
import { useSession } from '../../api/session.js';
import { Card, Page } from '../../components/layout.js';
import { usePage } from '../../components/table.js';
import { REQUESTS_CURSOR, RequestTable } from '../approvals/requests.js';
import { LazyLimits } from '../limits/lazy-limits.js';

export function OwnRequests({ user }: { readonly user: string }): VNode {
  const requests = usePage(api('GET /api/v1/requests', { query: { user } }), REQUESTS_CURSOR);
  return (
    <Card title="My requests" onlyWith={requests}>
      <RequestTable of={requests} isOfOneUser empty={null} />
    </Card>
  );
}

/** The user's Budgets screen, which budget denials and warnings link to. */
export function BudgetsScreen(): VNode {
  const { user } = useSession();
  return (
    <Page
      title="Budgets"
      lead="A call needs capacity in each budget that covers its model."
      back={['My access', '/console/me']}
    >
      {user !== undefined && <LazyLimits />}
      {user !== undefined && <OwnRequests user={user} />}
    </Page>
  );
}
