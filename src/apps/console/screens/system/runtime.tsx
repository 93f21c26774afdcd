/** The actors of one replica: where they run, how busy they are and how often they crashed. */
import type { VNode } from 'preact';
import { useLocation } from 'preact-iso/router';
import { mapped, type Resource } from '../../api/resource.js';
import type { ReplicaList } from '../../api/types.js';
import { SelectFilter } from '../../components/filters.js';
import { Badge, Card, Empty } from '../../components/layout.js';
import { type Column, Table } from '../../components/table.js';
import { sentenceCase } from '../../text/format.js';
import { type Replica, replicaName } from './replicas.js';

type Actor = NonNullable<Replica['actors']>[number];

const batchText = (mean: number): string => (mean === 0 ? '—' : mean.toFixed(1));

const COLUMNS: readonly Column<Actor>[] = [
  ['Actor', ({ name }) => <strong>{name}</strong>],
  ['Thread', ({ thread }) => thread],
  [
    'State',
    ({ state }) => (
      <Badge tone={state === 'running' ? 'ok' : 'danger'}>{sentenceCase(state)}</Badge>
    ),
  ],
  ['Reads waiting', ({ readDepth }) => readDepth, 'number'],
  ['Writes waiting', ({ writeDepth }) => writeDepth, 'number'],
  ['Read batch', ({ readBatch }) => batchText(readBatch), 'number'],
  ['Write batch', ({ writeBatch }) => batchText(writeBatch), 'number'],
  [
    'Restarts',
    ({ restarts, threadRestarts }) => {
      const all = restarts + threadRestarts;
      return all === 0 ? 0 : <Badge tone="warning">{all}</Badge>;
    },
    'number',
  ],
];

function actorsOf({ items }: ReplicaList, chosen: string | undefined): Actor[] {
  const replica = items.find(({ id }) => id === chosen) ?? items[0];
  const placeOf = ({ thread, name }: Actor): string => `${thread} ${name}`;
  return (replica?.actors ?? []).toSorted((one, other) =>
    placeOf(one).localeCompare(placeOf(other)),
  );
}

/**
 * Lists a replica's actors. The default is the oldest replica, not the one that responds, because a
 * load balancer may send each poll to another.
 */
export function Runtime({ replicas }: { readonly replicas: Resource<ReplicaList> }): VNode {
  const chosen = useLocation().query['replica'];
  const all = replicas.data?.items ?? [];
  const choices = all.map((one, at) => [at === 0 ? '' : one.id, replicaName(one)] as const);
  return (
    <Card
      title="Runtime"
      note="The calls in each actor’s mailbox, and its mean batch size since its thread started."
    >
      {all.length > 1 && (
        <div class="filters">
          <SelectFilter name="replica" label="Replica" choices={choices} />
        </div>
      )}
      <Table
        of={mapped(replicas, (list) => ({ items: actorsOf(list, chosen) }))}
        label="Actors"
        columns={COLUMNS}
        keyOf={({ name }) => name}
        empty={<Empty title="This replica reports no actors" />}
      />
    </Card>
  );
}
