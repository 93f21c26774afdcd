/** The backlog of each outbox. It is read from storage, so every replica reports the same. */
import type { MetricFamily, Sample } from '#http/metrics/families.js';
import { fromJson } from '#runtime/json.js';
import type { DocumentKey, Store, StoredDocument } from '#storage/store.js';

/** One entry of an actor's `deliveries` fact. */
export interface DeliveryStatus {
  readonly destination: string;
  /** Jobs that are waiting, up to `BACKLOG_COUNTED_MAX`. */
  readonly backlog: number;
  readonly oldestSeconds: number;
  /** Failed attempts from this replica. */
  readonly errors: number;
  /** The latest failure, while jobs are waiting. */
  readonly lastError?: string;
}

/**
 * The most jobs counted, to keep the read small. Operators treat any larger backlog the same way.
 */
const BACKLOG_COUNTED_MAX = 1_000;

export function failureKey(destination: string): DocumentKey {
  return { kind: 'delivery-failure', id: destination };
}

interface Queue {
  readonly name: string;
  readonly kind: string;
  jobOf(document: StoredDocument): { readonly atMs: number };
}

export async function readStatus(
  store: Store,
  queue: Queue,
  nowMs: number,
): Promise<DeliveryStatus> {
  const jobs = await store.listDocuments(queue.kind, '', BACKLOG_COUNTED_MAX);
  const [failure] = jobs.length === 0 ? [] : await store.documents([failureKey(queue.name)]);
  const oldestMs = Math.min(nowMs, ...jobs.map((job) => queue.jobOf(job).atMs));
  return {
    destination: queue.name,
    backlog: jobs.length,
    oldestSeconds: Math.floor((nowMs - oldestMs) / 1_000),
    errors: 0,
    ...(failure && { lastError: (fromJson(failure.body) as { detail: string }).detail }),
  };
}

export function deliveriesOf(
  facts: readonly Readonly<Record<string, unknown>>[],
): DeliveryStatus[] {
  return facts.flatMap(({ deliveries }) => (deliveries ?? []) as DeliveryStatus[]);
}

/** Returns the delivery metrics, with samples only for the destinations that are configured. */
export function deliveryFamilies(deliveries: readonly DeliveryStatus[]): MetricFamily[] {
  const each = (field: 'backlog' | 'oldestSeconds' | 'errors'): Sample[] =>
    deliveries.map((one) => ({ labels: { destination: one.destination }, value: one[field] }));
  return [
    {
      name: 'halo_delivery_backlog',
      help: 'Events waiting for delivery to a webhook or the forge.',
      type: 'gauge',
      samples: each('backlog'),
    },
    {
      name: 'halo_delivery_oldest_seconds',
      help: 'Age of the oldest event that is waiting for delivery.',
      type: 'gauge',
      samples: each('oldestSeconds'),
    },
    {
      name: 'halo_delivery_errors_total',
      help: 'Failed delivery attempts from this replica.',
      type: 'counter',
      samples: each('errors'),
    },
  ];
}
