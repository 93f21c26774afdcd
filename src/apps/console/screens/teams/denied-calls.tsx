import type { VNode } from 'preact';
import { api } from '../../api/client.js';
import { mapped, useResource } from '../../api/resource.js';
import type { ActivityCall } from '../../api/types.js';
import { Card, Named } from '../../components/layout.js';
import { type Column, Table } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { CallerName, Outcome } from '../activity/calls.js';
import { activityHref } from '../activity/feature.js';
import { REPORT_POLL_MS } from '../spend/report.js';

const TITLE = 'Denied and failed calls';
const SHOWN = 5;

const COLUMNS: readonly Column<ActivityCall>[] = [
  [
    'Called',
    ({ requestId, model, tool, host, reason }) => (
      <Named sub={reason}>
        <a href={activityHref({ requestId })}>{model ?? tool ?? host ?? 'A call'}</a>
      </Named>
    ),
  ],
  ['Caller', (call) => <CallerName {...call} />],
  ['Outcome', (call) => <Outcome {...call} />],
  ['Time', ({ at }) => <Time at={at} />, 'number'],
];

/**
 * A card with a team's latest denied and failed calls. It reads call records, because a budget or a
 * list of models denies a call without an audit record.
 */
export function DeniedCalls({ team }: { readonly team: string }): VNode {
  const filter = { team, outcome: 'failed' };
  const url = api('GET /api/v1/calls', { query: { ...filter, limit: SHOWN } });
  const page = useResource(url, REPORT_POLL_MS);
  return (
    <Card
      title={TITLE}
      onlyWith={page}
      note="Of the callers for whom this team pays."
      actions={<a href={activityHref(filter)}>Open in Activity</a>}
    >
      <Table
        of={mapped(page, ({ items }) => ({ items }))}
        isFixed
        label={TITLE}
        cursor="denied-cursor"
        columns={COLUMNS}
        keyOf={({ requestId }) => requestId}
        empty={null}
      />
    </Card>
  );
}
