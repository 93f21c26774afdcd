/**
 * The work that enrollment gives to a CPU pool, so that checking a signature does not block an HTTP
 * thread.
 */
import { verifyEd25519 } from './ed25519-proof.js';

/** A signed message. The key and the signature are in base64url. */
export interface VerifyProof {
  readonly publicKey: string;
  readonly message: string;
  readonly signature: string;
}

/** Whether the signature is valid. A malformed key or signature returns false. */
export function verifyProof({ publicKey, message, signature }: VerifyProof): boolean {
  return verifyEd25519(publicKey, message, signature);
}
