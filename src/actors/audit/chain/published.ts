/** Checks that the audit log still contains every published checkpoint. */
import type { LostRange } from '../../../audit-format/statements.js';
import { refused } from '../../../runtime/problem.js';
import type { ChainedRecord, EvidenceStore } from '../../../storage/evidence-store.js';
import type {
  PublishedCheckpoint,
  PublishedCheckpoints,
} from '../../../storage/published-checkpoints.js';
import { auditProblems } from './problems.js';

/** What is looked at of a chain. */
export type ReadableChain = Pick<EvidenceStore, 'head' | 'page'>;

/** What a restore is known to have lost: see `LostRange`. */
export interface Rewound {
  readonly range: LostRange;
  /** The published checkpoints among it. */
  readonly checkpoints: readonly PublishedCheckpoint[];
}

/** What is lost when the chain lacks a checkpoint that was published; else undefined. */
export async function rewound(
  store: ReadableChain,
  published: PublishedCheckpoints,
): Promise<Rewound | undefined> {
  const all = await published.read();
  // The last one is this chain's, unless others share the file.
  if (all.length === 0 || (await has(store, all.at(-1)))) return undefined;
  const own = await binding(store, all);
  const newest = own.at(-1);
  if (newest === undefined || (await has(store, newest))) return undefined;
  // What has a number beyond the head is lost, and whatever followed on a record that is.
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

/** Throws `chain_rewound`: what an operator has to accept before anything is chained again. */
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
  throw refused(auditProblems.chain_rewound, message);
}

/** Whether checkpoints were published here before, and all of them of other chains. */
export async function isAnotherChain(
  store: ReadableChain,
  published: PublishedCheckpoints,
): Promise<boolean> {
  const all = await published.read();
  return all.length > 0 && (await binding(store, all)).length === 0;
}

/** A checkpoint record as it is remembered. */
export function publishedAs({ seq, hash, text }: ChainedRecord): Required<PublishedCheckpoint> {
  const { data } = JSON.parse(text) as { data: { chain: string } };
  return { chain: data.chain, seq, hash };
}

/** Those of this chain, and those that name none. */
async function binding(
  store: ReadableChain,
  all: readonly PublishedCheckpoint[],
): Promise<readonly PublishedCheckpoint[]> {
  const [first] = await store.page(-1, 1);
  // Where the beginning was archived it cannot be told whose they are.
  if (first !== undefined && first.seq > 0) return all;
  return all.filter(({ chain }) => chain === undefined || chain === first?.hash);
}

async function has(
  store: ReadableChain,
  checkpoint: PublishedCheckpoint | undefined,
): Promise<boolean> {
  return checkpoint !== undefined && (await hashAt(store, checkpoint.seq)) === checkpoint.hash;
}

/** One that is not there may have been archived. */
async function isReplaced(
  store: ReadableChain,
  { seq, hash }: PublishedCheckpoint,
): Promise<boolean> {
  const found = await hashAt(store, seq);
  return found !== undefined && found !== hash;
}

async function hashAt(store: ReadableChain, seq: number): Promise<string | undefined> {
  const [record] = await store.page(seq - 1, 1);
  return record?.seq === seq ? record.hash : undefined;
}
