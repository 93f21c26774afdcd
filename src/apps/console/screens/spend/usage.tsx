/** The spend chart and recent sessions on the screen of a user, agent or team. */

import type { VNode } from 'preact';
import { withQuery } from '../../api/client.js';
import { useSession } from '../../api/session.js';
import { Card } from '../../components/layout.js';
import { Sessions } from '../activity/calls.js';
import { DailySpend } from './chart.js';
import { LazySeatUsage } from './lazy-seats.js';
import type { Dimension, Scope } from './report.js';

export function Usage({ scope, by }: { readonly scope: Scope; readonly by: Dimension }): VNode {
  const { may } = useSession();
  const report = withQuery('/console/spend', { ...scope.filter, by: by.replace('user', '') });
  return (
    <>
      <Card
        title={scope.isOwn ? 'My spend' : `Spend by ${by}`}
        actions={!scope.isOwn && <a href={report}>Open the report</a>}
      >
        <DailySpend scope={scope} by={by} />
      </Card>
      <LazySeatUsage scope={scope} by={by} />
      {(scope.isOwn || may('auditor')) && <Sessions scope={scope} />}
    </>
  );
}
