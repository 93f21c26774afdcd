/**
 * Writes audit events in the run's own process, as an actor thread does, to the run's PostgreSQL.
 */
import { generateKeyPairSync } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ThreadEvidence, threadEvidence } from '#apps/server/audit/thread-recorder.js';
import { verifyChain } from '#apps/verify/verify-chain.js';
import { signingKeyPem } from '#audit/format/keyring.js';
import { silentLog } from '#runtime/log/log.js';
import { systemRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import type { EvidenceEvent } from '#storage/evidence-store.js';
import { openStore } from '#storage/open-store.js';
import { migrate } from '#storage/postgres/migration/migrate.js';
import type { Store } from '#storage/store.js';
import { sharedEvidenceNumbers } from '#storage/writes/audit-counters.js';
import type { RunContext } from '../harness/run-context.js';
import { HALOS, type Verdict, verdict } from '../report/report.js';
import { LoadDatabases } from './databases.js';

/** The server's default for `--database-max-conns`. */
const CONNECTIONS = 16;

/** The setup shared by the audit log profiles. */
export interface EvidenceOnPostgres {
  readonly databases: LoadDatabases;
  readonly url: string;
  readonly pem: string;
  readonly store: Store;
  readonly evidence: ThreadEvidence;
  /** A typical decision event: about 300 bytes, masked, with a new ref. */
  event(ordinal: number): EvidenceEvent;
}

export const environment = { clock: systemClock, random: systemRandom, log: silentLog };

/** Everything stops when the run ends. */
export async function startEvidence(context: RunContext): Promise<EvidenceOnPostgres> {
  const databases = await LoadDatabases.start(context.directory);
  context.onEnd(() => databases.stop());
  const url = readFileSync(await databases.create(HALOS), 'utf8').trim();
  const access = { url, insecureTls: false };
  await migrate(access);
  const pem = signingKeyPem(() => generateKeyPairSync('ed25519'));
  const evidence = threadEvidence(
    {
      signingKeyPem: pem,
      checkpointFile: join(context.directory, 'checkpoints.json'),
      shared: sharedEvidenceNumbers(),
      replica: { id: 'load', version: '0.0.0' },
    },
    environment,
  );
  context.onEnd(() => evidence.close());
  // As the audit chainer does once it holds the chain's current key.
  evidence.chaining.allow(true);
  const source = { backend: 'postgres', ...access, pooled: false } as const;
  const options = { ...source, connectionsMax: CONNECTIONS };
  const store = await openStore(options, environment, evidence.store);
  context.onEnd(() => store.close());
  return {
    databases,
    url,
    pem,
    store,
    evidence,
    event: (ordinal) =>
      evidence.recorder.event({
        kind: 'decision.allowed',
        by: { type: 'device', id: `dev_${ordinal}` },
        atMs: systemClock.wallMs(),
        data: { principal: `agent-${ordinal}`, action: 'read', resource: `document-${ordinal}` },
      }),
  };
}

/** Adds `count` events to the outbox, `perCommit` in each unit of work. */
export async function fillOutbox(
  { store, event }: Pick<EvidenceOnPostgres, 'store' | 'event'>,
  count: number,
  perCommit: number,
): Promise<void> {
  for (let first = 0; first < count; first += perCommit) {
    const evidence = Array.from({ length: Math.min(perCommit, count - first) }, (_, n) =>
      event(first + n),
    );
    const position = await store.position();
    await store.commit({ streams: [], position }, () => ({ evidence }));
  }
}

/** Verifies the audit log and outbox as `halo-verify` does. A gap in either fails the run. */
export async function chainVerdicts(
  { url }: Pick<EvidenceOnPostgres, 'url'>,
  expected: { readonly records?: number; readonly pending: number },
): Promise<Verdict[]> {
  const place = { kind: 'database', url, insecureTls: false } as const;
  const { status, records, pending = 0 } = await verifyChain(place, {}, undefined);
  const broken = status === 'verified' ? 0 : 1;
  return [
    verdict('audit logs that fail verification', broken, ['at most', 0, ''], true),
    verdict('events pending at the end', pending, ['at most', expected.pending, ''], true),
    verdict('events pending at the end', pending, ['at least', expected.pending, ''], true),
    ...(expected.records === undefined
      ? []
      : [verdict('records in the audit log', records, ['at least', expected.records, ''], true)]),
  ];
}
