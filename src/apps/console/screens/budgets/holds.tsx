/**
 * The screen of open holds. A hold is the amount that a gateway reserves in a budget before a call.
 * It counts against the limit until the gateway settles it or an administrator releases it.
 */

import type { VNode } from 'preact';
import { useLocation } from 'preact-iso/router';
import { api, withQuery } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import type { OpenHold } from '../../api/types.js';
import { type Action, ActionButton, REASON } from '../../components/action.js';
import { Tabs } from '../../components/filters.js';
import { Badge, Card, Empty, Named, Page } from '../../components/layout.js';
import { List, timeOf, WHOLE_ROWS } from '../../components/list.js';
import type { Column } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { amount, type Unit } from '../../text/format.js';
import { budgetHref } from './feature.js';

/** Listing scans the stored holds, so it is polled less often than other lists. */
const POLL_MS = 30_000;
const STATES = [
  ['', 'All'],
  ['true', 'Expired'],
] as const;

export function holdsHref(budget: string, subject?: string): string {
  return withQuery(budgetHref(budget), { view: 'holds', subject });
}

function itemText({ amount: held, unit, budget, subject }: OpenHold['items'][number]): string {
  return `${amount(held, unit as Unit)} of ${subject} in ${budget}`;
}

function release({ id, gateway, items }: OpenHold): Action {
  return {
    title: 'Release this hold',
    verb: 'Release',
    isDestructive: true,
    target: [id, items.map(itemText).join(', ')],
    effect:
      'The amounts stop counting, although the provider may have billed the call. ' +
      'Usage that the gateway reports later still counts.',
    fields: [REASON],
    request: ({ reason = '' }) => {
      return api('POST /api/v1/holds/{id}/release', { path: { id }, body: { gateway, reason } });
    },
    done: `Released the hold ${id}`,
  };
}

const COLUMNS: Column<OpenHold>[] = [
  ['Hold', (hold) => <Named sub={hold.gatewayName ?? hold.gateway}>{hold.id}</Named>],
  ['Held', ({ items }) => items.map((item) => <div key={itemText(item)}>{itemText(item)}</div>)],
  [
    'Expires',
    ({ expiresAt, isExpired }) => (
      <>
        <Time at={expiresAt} /> {isExpired && <Badge tone="warning">Expired</Badge>}
      </>
    ),
  ],
  ['Actions', (hold) => <ActionButton needs="admin" action={release(hold)} />, 'actions'],
];

/** Lists a budget's open holds. The URL's query selects the subject, the state and the page. */
export function Holds({ name }: { readonly name: string }): VNode {
  const { subject, expired, cursor } = useLocation().query;
  const query = { budget: name, subject, expired, cursor, limit: WHOLE_ROWS };
  const page = useResource(api('GET /api/v1/holds', { query }), POLL_MS);
  // An empty page can have a next one, because the server also scans settled holds.
  const empty =
    page.data?.next === undefined ? (
      <Empty title={cursor === undefined ? 'No open holds' : 'No more open holds'} />
    ) : (
      <Empty icon="search" title="None found so far">
        The search continues on the next page.
      </Empty>
    );
  return (
    <Page
      title="Open holds"
      back={[subject ?? name, budgetHref(name, subject)]}
      lead="Holds count against the limit until settled or released, even after they expire."
    >
      <Card
        title={subject === undefined ? name : `${subject} in ${name}`}
        actions={<Tabs name="expired" label="State" choices={STATES} />}
      >
        <List
          of={page}
          label="Holds"
          sorts={{ Hold: ({ id }) => id, Expires: ({ expiresAt }) => timeOf(expiresAt) }}
          search={{
            placeholder: 'Hold or subject',
            textsOf: ({ id, items }) => [id, ...items.map((one) => one.subject)],
          }}
          columns={COLUMNS}
          keyOf={({ gateway, id }) => `${gateway}/${id}`}
          empty={empty}
        />
      </Card>
    </Page>
  );
}
