/**
 * Audit logging for one actor thread. An audited write stores its event in the outbox, in the same
 * commit. The chainer actor later signs the events and appends them to the hash chain. In code, the
 * audit log is called "evidence".
 *
 * All threads of a process share two numbers in memory: `ENQUEUED` counts additions to the outbox,
 * so that the chainer notices them, and `ALLOWED` is set while the chainer permits new events.
 */

import { SIGNATURE_BYTES, type SignBatch, signHashes } from '#actors/audit-chain/cpu-tasks.js';
import type { ChainingEnvironment } from '#actors/audit-chain/environment.js';
import { outboxMac } from '#audit/format/event.js';
import type { Keyring } from '#audit/format/keyring.js';
import { parseKeyring } from '#audit/format/keyring.js';
import { defaultMaskingWithFormats } from '#audit/masking/default-masking.js';
import { MASKING_LABEL } from '#audit/masking/masking.js';
import { programFile } from '#runtime/program-file.js';
import type { Random } from '#runtime/random.js';
import { type CpuPool, openCpuPool } from '#runtime/threads/cpu-pool.js';
import type { Clock } from '#runtime/time/clock.js';
import type { OwnFormat } from '#secrets/own-formats.js';
import { OUTBOX_LABEL, pooledLinker } from '#storage/chain-linker.js';
import { checkpointFile } from '#storage/file/chain/checkpoint-file.js';
import type { StoreEvidence } from '#storage/open-store.js';
import { StoreError } from '#storage/store-error.js';
import { ALLOWED, ENQUEUED } from '#storage/writes/audit-counters.js';
import { type EvidenceRecorder, evidenceRecorder } from '#storage/writes/audit-recorder.js';
import { keepRetiredKey } from './retired-keys.js';

/** Plain data, which the main thread passes to each actor thread. */
export interface ThreadEvidenceData {
  /** The text of `--signing-key-file`. */
  readonly signingKeyPem: string;
  /** Where a rotation keeps the old key. A command, which keeps it itself, has none. */
  readonly signingKeyFile?: string;
  readonly checkpointFile: string;
  /** Shared memory from `sharedEvidenceNumbers`. */
  readonly shared: Int32Array;
  readonly replica: { readonly id: string; readonly version: string };
}

/**
 * Signing and verification are short tasks. More workers would only take CPU from other threads.
 */
const WORKERS_MAX = 2;
/** A few milliseconds of signing. A smaller batch is not worth sending to a worker. */
const SIGNING_BATCH_MIN = 64;

export interface ThreadEvidence {
  /** Creates the events that actors commit. */
  readonly recorder: EvidenceRecorder;
  /** Sets the company's own formats of secrets, which the recorder then masks too. */
  maskFormats(formats: readonly OwnFormat[]): void;
  /** What storage needs to seal events in the outbox, and to link them into the chain. */
  readonly store: StoreEvidence;
  /** What the chainer actor needs. */
  readonly chaining: ChainingEnvironment;
  close(): Promise<void>;
}

export function threadEvidence(
  data: ThreadEvidenceData,
  { clock, random }: { readonly clock: Clock; readonly random: Random },
): ThreadEvidence {
  const { signingKeyPem: pem, shared, replica } = data;
  const keyring = parseKeyring(pem);
  const masking = defaultMaskingWithFormats(keyring.derive(MASKING_LABEL));
  const pool = openCpuPool(programFile('actors/audit-chain/cpu-tasks.js'), WORKERS_MAX);
  const parts = { keyring, masking, clock, random };
  const recorder = gated(evidenceRecorder(parts), shared);
  return {
    recorder,
    maskFormats: masking.setFormats,
    store: {
      seal: sealOf(keyring),
      linker: pooledLinker(parts, (keyId, hashes) => signBatch(pool, { pem, keyId, hashes })),
      onEnqueued: () => void Atomics.add(shared, ENQUEUED, 1),
    },
    chaining: {
      recorder,
      keyring,
      keyFile: data.signingKeyFile,
      keepKey: async (keyId) => {
        if (data.signingKeyFile) await keepRetiredKey(data.signingKeyFile, pem, keyId, random);
      },
      published: checkpointFile(data.checkpointFile),
      pool,
      enqueued: () => Atomics.load(shared, ENQUEUED),
      allow: (allowed) => void Atomics.store(shared, ALLOWED, allowed ? 1 : 0),
      replica,
    },
    close: () => pool.close(),
  };
}

/**
 * Signs a batch of record hashes. The log's head stays locked until the last signature. So a large
 * batch uses all workers in parallel, and a small one none, since an idle process would first have
 * to start one.
 */
async function signBatch(pool: CpuPool, { hashes, ...key }: SignBatch): Promise<Uint8Array[]> {
  if (hashes.length < SIGNING_BATCH_MIN) return signaturesIn(signHashes({ ...key, hashes }));
  const hashesPerWorker = Math.ceil(hashes.length / WORKERS_MAX);
  const signing: Promise<Uint8Array>[] = [];
  for (let first = 0; first < hashes.length; first += hashesPerWorker) {
    const batch = { ...key, hashes: hashes.slice(first, first + hashesPerWorker) };
    signing.push(pool.run<Uint8Array>('signHashes', batch));
  }
  return (await Promise.all(signing)).flatMap(signaturesIn);
}

function signaturesIn(bytes: Uint8Array): Uint8Array[] {
  return Array.from({ length: bytes.length / SIGNATURE_BYTES }, (_, at) =>
    bytes.subarray(at * SIGNATURE_BYTES, (at + 1) * SIGNATURE_BYTES),
  );
}

function sealOf(keyring: Keyring): StoreEvidence['seal'] {
  const { keyId, secret } = keyring.derive(OUTBOX_LABEL);
  return { keyId, mac: (place, text) => outboxMac(secret, place, text) };
}

/**
 * Wraps the recorder to fail closed: without the audit log's current key, no audited operation may
 * proceed.
 */
function gated(recorder: EvidenceRecorder, shared: Int32Array): EvidenceRecorder {
  return {
    ...recorder,
    event: (act) => {
      if (Atomics.load(shared, ALLOWED) === 1) return recorder.event(act);
      const message = 'This replica cannot record audit events: its audit chainer is not ready.';
      throw new StoreError('store_unavailable', message, { retryAfterSeconds: 1 });
    },
  };
}
