/** The client side of `halo mandate sign`: reads the terms and the private key, and signs. */

import { othersCanRead } from '#command-line/files/private-file.js';
import { publicKeyOf, readPrivateKey } from '#command-line/files/signing-key.js';
import type { Output } from '#command-line/program/command.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { systemRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import { signMandate } from './jws.js';
import { MANDATE_BYTES_MAX, type mandateSigner } from './schemas.js';
import { readTerms } from './terms-file.js';

/** Signs once the key's user and the audience are known. */
export interface PreparedMandate {
  readonly publicKey: string;
  sign(signer: typeof mandateSigner.TYPE): Promise<string>;
}

/** Returns a new ID. It begins with the time, so that lists are in the order of signing. */
export function newMandateId(nowMs: number): string {
  const random = Buffer.from(systemRandom.bytes(8)).toString('hex');
  return `mdt_${Math.floor(nowMs).toString(16).padStart(12, '0')}${random}`;
}

/** Reads both files. Throws `UsageError`. */
export async function prepareMandate(
  termsFile: string,
  keyFile: string,
  output: Output,
): Promise<PreparedMandate> {
  const { claims, seconds } = await readTerms(termsFile);
  const key = await readPrivateKey(keyFile);
  if (await othersCanRead(keyFile)) {
    output.err(`halo: ${keyFile} is readable by other users: run chmod 600 on it\n`);
  }
  return {
    publicKey: publicKeyOf(key),
    sign: async ({ user, audience }) => {
      const nowMs = systemClock.wallMs();
      const iat = Math.floor(nowMs / 1000);
      const own = { iss: user, aud: audience, jti: newMandateId(nowMs), iat, exp: iat + seconds };
      const jws = await signMandate({ ...own, ...claims }, key);
      if (jws.length <= MANDATE_BYTES_MAX) return jws;
      throw new UsageError(
        `the signed mandate exceeds ${MANDATE_BYTES_MAX} bytes: split its terms`,
      );
    },
  };
}
