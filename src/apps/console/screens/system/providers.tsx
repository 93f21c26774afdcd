/**
 * Two cards of the System screen: how current each gateway's price catalog is, and which provider
 * features the gateways have rejected.
 */

import type { VNode } from 'preact';
import type { processPrices, rejectedFeature } from '#actors/catalog/schemas.js';
import { api } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import { useSession } from '../../api/session.js';
import { Badge, Card, Empty, Named, Tags } from '../../components/layout.js';
import { type Column, Table } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { Forbidden } from '../../components/view.js';

type Prices = typeof processPrices.TYPE;
type Rejected = typeof rejectedFeature.TYPE;

const SOURCES = {
  bundled: 'Bundled with the release',
  installed: 'From halo prices update',
  downloaded: 'Downloaded',
};
const KINDS = {
  tool: 'Provider-run tool',
  tier: 'Service tier',
  model: 'Model without a price',
  field: 'Request field',
  route: 'Route',
};

function Updates({ automatic, checkedAt, error, skipped }: Prices): VNode {
  if (!automatic) return <Named sub="Set priceUpdates in gateway.yaml">Off</Named>;
  return (
    <>
      {error ? <Badge tone="danger">Failing</Badge> : <Badge tone="ok">Daily</Badge>}
      {checkedAt && (
        <div class="small">
          Downloaded <Time at={checkedAt} />
        </div>
      )}
      {error && <div class="small">{error}</div>}
      {skipped.length > 0 && (
        <details>
          <summary>Skipped prices</summary>
          <ul>
            {skipped.map((reason) => (
              <li key={reason}>{reason}</li>
            ))}
          </ul>
        </details>
      )}
    </>
  );
}

const PRICES: readonly Column<Prices>[] = [
  ['Gateway', ({ name, host }) => <Named sub={host}>{name}</Named>],
  [
    'Last changed',
    ({ datedAt, source }) => <Named sub={SOURCES[source]}>{datedAt.slice(0, 10)}</Named>,
  ],
  ['Updates', (prices) => <Updates {...prices} />],
  ['Estimated models', ({ estimated }) => <Tags names={estimated} />],
];

const REJECTED: readonly Column<Rejected>[] = [
  ['Feature', ({ name, kind }) => <Named sub={KINDS[kind]}>{name}</Named>],
  ['Models', ({ models }) => <Tags names={models} />],
  ['Callers', ({ callers }) => <Tags names={callers} />],
  ['Last rejected', ({ lastAt }) => <Time at={lastAt} />],
  ['To allow it', ({ setting }) => (setting ? `Add it to ${setting}` : 'Not supported')],
];

export function PriceCatalogs(): VNode {
  const prices = useResource(api('GET /api/v1/catalog/prices'));
  return (
    <Card title="Price catalog" note="The list prices that each gateway process charges.">
      <Table
        of={prices}
        label="Price catalog"
        columns={PRICES}
        keyOf={({ gateway, process }) => gateway + process}
        empty={<Empty title="No gateway reports a price catalog" />}
      />
    </Card>
  );
}

export function RejectedFeatures(): VNode {
  const isAuditor = useSession().may('auditor');
  const rejected = useResource(
    isAuditor ? api('GET /api/v1/catalog/rejected-features') : undefined,
  );
  return (
    <Card title="Rejected features" note="What gateways did not forward in the last seven days.">
      {isAuditor ? (
        <Table
          of={rejected}
          label="Rejected features"
          columns={REJECTED}
          keyOf={({ kind, name }) => `${kind} ${name}`}
          empty={<Empty title="No feature was rejected" />}
        />
      ) : (
        <Forbidden>Rejected features are shown to auditors.</Forbidden>
      )}
    </Card>
  );
}
