import { verifyEd25519 } from './ed25519-proof.js';

/** The key and the signature are in base64url. */
export interface VerifyProof {
  readonly publicKey: string;
  readonly message: string;
  readonly signature: string;
}

/** Never throws: a malformed key or signature returns false. */
export function verifyProof({ publicKey, message, signature }: VerifyProof): boolean {
  return verifyEd25519(publicKey, message, signature);
}
