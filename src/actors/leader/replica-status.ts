/** Expiring documents through which the replicas of one database see each other's status. */
import type { Store } from '#storage/store.js';
import type { PublishStatus, ReplicaStatus } from './contract.js';

const KIND = 'replica-status';
/** Far more replicas than one database can serve. */
const REPLICAS_MAX = 500;

/** Sorted by ID, which is the order in which they started. */
export async function readReplicas(store: Store): Promise<readonly ReplicaStatus[]> {
  const documents = await store.listDocuments(KIND, '', REPLICAS_MAX);
  return documents.map(({ body }) => JSON.parse(body) as ReplicaStatus);
}

/** Only the replica itself writes its document, so nothing is locked. */
export async function publishStatus(store: Store, { status, ttlMs }: PublishStatus): Promise<null> {
  const key = { kind: KIND, id: status.id };
  const body = JSON.stringify(status);
  await store.commit({ streams: [], position: await store.position() }, ({ storeTimeMs }) => ({
    documents: [
      ttlMs === 0
        ? { op: 'delete', ...key }
        : { op: 'put', ...key, body, expiresAtMs: storeTimeMs + ttlMs },
    ],
  }));
  return null;
}
