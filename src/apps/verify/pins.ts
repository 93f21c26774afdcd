/**
 * Reads the files of `--key` and `--checkpoint`: the public key and the published checkpoint that
 * an auditor trusts (pins), and against which the audit log is verified.
 */
import { createPublicKey, type KeyObject } from 'node:crypto';
import {
  KEY_ID_CHARACTERS,
  KIND_CHECKPOINT,
  PUBLIC_KEY_PATTERN,
  RECORD_BYTES_MAX,
} from '#audit/format/format.js';
import type { PinnedCheckpoint } from '#audit/verifier/pinned-checkpoint.js';
import { isOnCurve, isPublicKey } from '#audit/verifier/public-key.js';
import { isFault, readRecordLine } from '#audit/verifier/record-line.js';
import { keyIdOf } from '#audit/verifier/signatures.js';
import { type IntroducedKey, statementFault } from '#audit/verifier/statement-rules.js';
import { readText, whyUnreadable } from '#command-line/files/private-file.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { withoutComments } from '#runtime/text/secret-lines.js';

/**
 * Reads an Ed25519 public key, as SPKI PEM or 64 hex digits. Throws `UsageError` for a private key
 * (an auditor should not have one), a weak key that allows forgery, or a point that is not on the
 * curve, which half of all typos produce.
 */
export async function readPinnedKey(origin: string, path: string): Promise<IntroducedKey> {
  const text = withoutComments(await readPin(origin, path)).trim();
  const digits = text.toLowerCase();
  const publicKey = PUBLIC_KEY_PATTERN.test(digits) ? digits : publicKeyOf(origin, text);
  if (!isPublicKey(publicKey)) {
    const why = 'it has small order or a non-canonical encoding';
    throw new UsageError(`${origin} is a weak key whose signatures can be forged: ${why}`);
  }
  if (!isOnCurve(publicKey)) {
    throw new UsageError(
      `${origin} is not a valid key (not a point on the curve): check for a typo`,
    );
  }
  return { id: keyIdOf(publicKey, KEY_ID_CHARACTERS), publicKey };
}

function publicKeyOf(origin: string, text: string): string {
  if (text.includes('PRIVATE KEY')) {
    throw new UsageError(`${origin} requires a public key, but the file contains a private key`);
  }
  let key: KeyObject | undefined;
  try {
    key = createPublicKey(text);
  } catch {
    // The error is discarded, because its message can quote the key.
  }
  if (key?.asymmetricKeyType !== 'ed25519') {
    throw new UsageError(
      `${origin} requires an Ed25519 public key, as PEM or 64 hexadecimal digits`,
    );
  }
  const { x = '' } = key.export({ format: 'jwk' });
  return Buffer.from(x, 'base64url').toString('hex');
}

/** Reads a published checkpoint record, which the file has as one line. Throws `UsageError`. */
export async function readPinnedCheckpoint(
  origin: string,
  path: string,
): Promise<PinnedCheckpoint> {
  const read = readRecordLine((await readPin(origin, path)).trim());
  if (isFault(read) || read.kind !== KIND_CHECKPOINT || read.hash !== read.computedHash) {
    throw new UsageError(`${origin} requires a checkpoint record, exactly as published`);
  }
  const fault = statementFault(read, undefined);
  if (fault !== undefined) {
    throw new UsageError(`${origin} requires a valid checkpoint, but this one is inconsistent`);
  }
  const { seq, hash, keyId, signature, data } = read;
  return { seq, hash, keyId, signature, chain: String(data['chain']) };
}

async function readPin(origin: string, path: string): Promise<string> {
  const text = await readText(path).catch((cause: unknown) => {
    throw new UsageError(`the ${origin} file cannot be read: ${whyUnreadable(cause)}`);
  });
  if (text.length > RECORD_BYTES_MAX) throw new UsageError(`the ${origin} file is too large`);
  return text;
}
