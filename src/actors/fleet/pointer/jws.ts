import type { KeyObject } from 'node:crypto';
import { CompactSign, compactVerify, decodeProtectedHeader } from 'jose';
import { parseJsonBody } from '#http/request/json-body.js';
import { CodedError } from '#runtime/failure.js';
import type { SignedPointer } from './contract.js';
import { POINTER_TYPE, type PointerClaims, pointerClaims } from './schemas.js';

/** Both names mean Ed25519 here; RFC 9864 introduced the second. */
const ALGORITHMS = ['EdDSA', 'Ed25519'];

export function signPointer(claims: PointerClaims, key: KeyObject): Promise<string> {
  return new CompactSign(Buffer.from(JSON.stringify(claims)))
    .setProtectedHeader({ alg: 'EdDSA', typ: POINTER_TYPE })
    .sign(key);
}

/** Checks all but expiry and sequence, which the commit checks. Rejects with `CodedError`. */
export async function verifyPointer(
  jws: string,
  trusted: { readonly channel: string; readonly keys: readonly string[] },
): Promise<SignedPointer> {
  checkHeader(jws);
  const { key, payload } = await verified(jws, trusted.keys);
  const { channel, sequence, version, digest, exp, previous = [] } = claimsOf(payload);
  if (channel !== trusted.channel) {
    const message = `The pointer is for the channel ${channel}, not ${trusted.channel}.`;
    throw new CodedError('wrong_channel', message);
  }
  const older = previous.map((one) => ({ digest: one.digest, untilMs: one.until * 1000 }));
  const pointer = { channel, sequence, version, digest, expiresAtMs: exp * 1000, previous: older };
  return { key, pointer };
}

function checkHeader(jws: string): void {
  let header: { typ?: unknown; crit?: unknown };
  try {
    header = decodeProtectedHeader(jws);
  } catch {
    throw malformed('The registry did not return a compact JWS.');
  }
  const type = typeof header.typ === 'string' ? header.typ.toLowerCase() : '';
  if (type.replace(/^application\//, '') !== POINTER_TYPE) {
    throw malformed(`The JWS must have the type ${POINTER_TYPE}.`);
  }
  if (header.crit !== undefined) throw malformed('Critical header parameters are not supported.');
}

async function verified(jws: string, keys: readonly string[]) {
  for (const key of keys) {
    const jwk = { kty: 'OKP', crv: 'Ed25519', x: key };
    const result = await compactVerify(jws, jwk, { algorithms: ALGORITHMS }).catch(() => undefined);
    if (result !== undefined) return { key, payload: result.payload };
  }
  throw new CodedError('bad_signature', 'The signature matches no key in posture.yaml.');
}

function claimsOf(payload: Uint8Array): PointerClaims {
  let json: unknown;
  try {
    json = parseJsonBody(Buffer.from(payload));
  } catch {
    throw malformed('The payload is not valid JSON.');
  }
  const [failure, claims] = pointerClaims.validate(json);
  if (failure === undefined) return claims;
  const what = failure.path.length === 0 ? 'payload' : `claim ${failure.path.join('.')}`;
  throw malformed(`The ${what} is missing or invalid.`);
}

function malformed(message: string): CodedError {
  return new CodedError('malformed', message);
}
