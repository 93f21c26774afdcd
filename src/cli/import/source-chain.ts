/**
 * Checks that a data directory's audit log can continue in a database: the log and the files it
 * depends on are complete.
 */
import { rewound } from '../../actors/audit/chain/published.js';
import { parseKeyring } from '../../audit-format/keyring.js';
import { hasCode, readText } from '../../command-line/private-file.js';
import { CodedError } from '../../runtime/failure.js';
import { keyAfter } from '../../storage/chain-linker.js';
import type { ChainedRecord } from '../../storage/evidence-store.js';
import { checkpointFile } from '../../storage/file/chain/checkpoint-file.js';
import type { StoppedStore } from '../../storage/file/directory/stopped-store.js';
import type { PublishedCheckpoints } from '../../storage/published-checkpoints.js';
import type { VerificationResult } from '../../verify/findings.js';
import type { LineChunk } from '../../verify/verify-lines.js';
import { type Progress, withWorkers } from '../halo-verify/verify-chain.js';
import type { ImportOptions } from './options.js';

/**
 * Throws `CodedError` `signing_key_missing`, `chain_archived`, `chain_invalid` or `chain_rewound`.
 */
export async function requireWholeChain(
  source: StoppedStore,
  options: Pick<ImportOptions, 'signingKeyFile' | 'checkpointFile'>,
  onProgress?: (progress: Progress) => void,
): Promise<void> {
  const { head } = source;
  if (head.seq < 0) return;
  await requireSigningKey(source, options.signingKeyFile);
  const published = checkpointFile(options.checkpointFile);
  const chain = new ReadChain(source, await published.read());
  const verified = { pins: {}, endsAtHead: true, head };
  const result = await withWorkers(chain.lines(), verified, onProgress, head.seq + 1);
  requireVerified(result, chain.missing);
  await requireCheckpoints(chain, published);
}

async function requireSigningKey({ head }: StoppedStore, path: string): Promise<void> {
  const pem = await readText(path).catch((error: unknown) => {
    if (!hasCode(error, 'ENOENT')) throw error;
    const message = `No signing key found at ${path}: specify the file with --signing-key-file.`;
    throw new CodedError('signing_key_missing', message);
  });
  try {
    keyAfter(parseKeyring(pem), head);
  } catch (error) {
    if (!(error instanceof CodedError) || error.code !== 'signing_key_missing') throw error;
    const message =
      `${path} does not contain the audit log’s current signing ` + `key (${error.message}).`;
    throw new CodedError('signing_key_missing', message);
  }
}

/** The chain as it is read to be verified, with a note of what published checkpoints speak of. */
class ReadChain {
  /** The first records that no file has. */
  missing: { readonly from: number; readonly to: number } | undefined;
  private readonly noted = new Map<number, ChainedRecord | undefined>([[0, undefined]]);

  constructor(
    private readonly source: StoppedStore,
    published: Awaited<ReturnType<PublishedCheckpoints['read']>>,
  ) {
    for (const { seq } of published) this.noted.set(seq, undefined);
  }

  async *lines(): AsyncGenerator<LineChunk> {
    let next = 0;
    for (const { texts, firstSeq, isBeginning } of this.source.chain()) {
      if (firstSeq > next) this.missing ??= { from: next, to: firstSeq - 1 };
      next = firstSeq + texts.length;
      for (const [seq] of this.noted) {
        const text = texts[seq - firstSeq];
        if (text !== undefined) this.noted.set(seq, recordOf(seq, text));
      }
      const segment = isBeginning ? { segmentSeq: firstSeq } : {};
      yield { lines: texts, bytesRead: next, isTorn: false, ...segment };
    }
  }

  head(): Promise<ChainedRecord> {
    const { seq, hash, record } = this.source.head;
    return Promise.resolve({ ...recordOf(seq, record), hash });
  }

  /** Of one record that was noted; nothing else is asked for. */
  page(afterSeq: number): Promise<ChainedRecord[]> {
    const record = this.noted.get(afterSeq + 1);
    return Promise.resolve(record === undefined ? [] : [record]);
  }
}

/** What is no record the verifier finds. */
function recordOf(seq: number, text: string): ChainedRecord {
  const hash = /"hash":"([0-9a-f]{64})"/.exec(text)?.[1] ?? '';
  return { seq, ref: '', prevHash: '', hash, text };
}

function requireVerified(result: VerificationResult, missing: ReadChain['missing']): void {
  const { status, finding } = result;
  if (status === 'verified') return;
  const seq = finding?.seq ?? 0;
  if (missing !== undefined && missing.from === seq) {
    const { from, to } = missing;
    const which = `records ${from} to ${to}`;
    const message = `The audit log is missing ${which}: restore their segments to chain/.`;
    throw new CodedError('chain_archived', message);
  }
  const { check = '', expected = '', found = '' } = finding ?? {};
  throw new CodedError(
    'chain_invalid',
    `Audit record ${seq} failed the ${check} check: expected ${expected}, found ${found}. ` +
      'Restore the directory from a backup.',
  );
}

async function requireCheckpoints(
  chain: ReadChain,
  published: PublishedCheckpoints,
): Promise<void> {
  const lost = await rewound(chain, published);
  if (lost === undefined) return;
  const message =
    `The audit log is missing the published checkpoint ${lost.range.toSeq}: restore the ` +
    'directory, or start its server and run `halo audit accept-restore` first.';
  throw new CodedError('chain_rewound', message);
}
