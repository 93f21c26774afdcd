/**
 * Checks that the audit log still contains every checkpoint that this replica has published. Those
 * are listed in a file of their own, so a restore that loses some of them is noticed.
 */
import type { LostRange } from '#audit/format/statements.js';
import { fromJson } from '#runtime/json.js';
import { problemError } from '#runtime/problem.js';
import type { ChainedRecord, EvidenceStore } from '#storage/evidence-store.js';
import type { PublishedCheckpoint, PublishedCheckpoints } from '#storage/published-checkpoints.js';
import { auditProblems } from '../problems.js';
import { isChanged } from './record-checks.js';

export type ReadableChain = Pick<EvidenceStore, 'head' | 'page'>;

/** The records that a restore is known to have lost. */
export interface Rewound {
  readonly range: LostRange;
  /** The published checkpoints in that range. */
  readonly checkpoints: readonly PublishedCheckpoint[];
}

/** Returns the published records that the log has lost, or undefined if it has lost none. */
export async function rewound(
  store: ReadableChain,
  published: PublishedCheckpoints,
): Promise<Rewound | undefined> {
  const all = await published.read();
  // Fast path: the newest published checkpoint is in this log, as usual unless logs share the file.
  if (all.length === 0 || (await has(store, all.at(-1)))) return undefined;
  const own = await applicableCheckpoints(store, all);
  const newest = own.at(-1);
  if (newest === undefined || (await has(store, newest))) return undefined;
  // Everything beyond the head is lost, as is everything from a replaced checkpoint onward.
  const head = await store.head();
  let fromSeq = Math.min(newest.seq, Math.max(head.seq, 0) + 1);
  for (const checkpoint of own) {
    if (await isReplaced(store, checkpoint)) fromSeq = Math.min(fromSeq, checkpoint.seq);
  }
  return {
    range: { fromSeq, toSeq: newest.seq, toHash: newest.hash },
    checkpoints: own.filter(({ seq }) => seq >= fromSeq),
  };
}

/** Throws `chain_rewound` if records are lost, until an operator restores them or accepts that. */
export async function requirePublished(
  store: ReadableChain,
  published: PublishedCheckpoints,
): Promise<void> {
  const lost = await rewound(store, published);
  if (lost === undefined) return;
  const { fromSeq, toSeq } = lost.range;
  const message =
    `the audit log is missing published checkpoint ${toSeq} and the records from ${fromSeq} ` +
    'onward: restore them, or run `halo audit accept-restore`';
  throw problemError(auditProblems.chain_rewound, message);
}

/** Whether there are published checkpoints and all of them belong to other logs. */
export async function isAnotherChain(
  store: ReadableChain,
  published: PublishedCheckpoints,
): Promise<boolean> {
  const all = await published.read();
  return all.length > 0 && (await applicableCheckpoints(store, all)).length === 0;
}

export function publishedAs({ seq, hash, text }: ChainedRecord): Required<PublishedCheckpoint> {
  const { data } = fromJson(text) as { data: { chain: string } };
  return { chain: data.chain, seq, hash };
}

/** The checkpoints of this log, plus those that name no log. */
async function applicableCheckpoints(
  store: ReadableChain,
  all: readonly PublishedCheckpoint[],
): Promise<readonly PublishedCheckpoint[]> {
  const [first] = await store.page(-1, 1);
  // If the first record was archived, the log's ID is unknown, so all checkpoints apply.
  if (first !== undefined && first.seq > 0) return all;
  return all.filter(({ chain }) => chain === undefined || chain === first?.hash);
}

async function has(
  store: ReadableChain,
  checkpoint: PublishedCheckpoint | undefined,
): Promise<boolean> {
  if (checkpoint === undefined) return false;
  const record = await recordAt(store, checkpoint.seq);
  if (record?.hash === checkpoint.hash) return true;
  // Verification reports a changed record. As a lost one, it would stop the file backend's writes.
  if (isChanged(record)) return true;
  // A replica that was stopped for long can find its newest checkpoint archived.
  const [oldest] = await store.page(-1, 1);
  return oldest !== undefined && oldest.seq > checkpoint.seq;
}

/** Whether a checkpoint has been replaced. A missing record may merely have been archived. */
async function isReplaced(
  store: ReadableChain,
  { seq, hash }: PublishedCheckpoint,
): Promise<boolean> {
  const found = await recordAt(store, seq);
  return found !== undefined && found.hash !== hash;
}

async function recordAt(store: ReadableChain, seq: number): Promise<ChainedRecord | undefined> {
  const [record] = await store.page(seq - 1, 1);
  return record?.seq === seq ? record : undefined;
}
