/** Strict parsing of compact JWS, before any signature is verified. */
import { parseObject } from '#runtime/json.js';

/** The algorithms that workload tokens and holder proofs may use: never `none` or an HMAC. */
export const EXTERNAL_ALGORITHMS = [
  'RS256',
  'RS384',
  'RS512',
  'PS256',
  'PS384',
  'PS512',
  'ES256',
  'ES384',
  'ES512',
  'EdDSA',
  'Ed25519',
];

export type Members = Readonly<Record<string, unknown>>;

export interface Jws {
  readonly header: Members;
  readonly payload: Members;
  /** The encoded header and payload. */
  readonly signed: string;
  readonly signature: Buffer;
}

const COMPACT = /^([\w-]+)\.([\w-]+)\.([\w-]*)$/;

/**
 * Parses a JWT. Returns undefined if it is malformed, or its signature's encoding is not canonical.
 */
export function parseJws(text: string): Jws | undefined {
  const [, head = '', body = '', encoded = ''] = COMPACT.exec(text) ?? [];
  const signature = Buffer.from(encoded, 'base64url');
  if (signature.toString('base64url') !== encoded) return undefined;
  const [header, payload] = [head, body].map((part) =>
    parseObject(Buffer.from(part, 'base64url').toString()),
  );
  // Extensions such as an unencoded payload would change what the signature covers.
  if (header === undefined || payload === undefined || 'crit' in header) return undefined;
  return { header, payload, signed: `${head}.${body}`, signature };
}

export function hasAudience({ aud }: Members, audience: string): boolean {
  return Array.isArray(aud) ? aud.includes(audience) : aud === audience;
}

export function timeMs(claim: unknown): number | undefined {
  return typeof claim === 'number' && Number.isFinite(claim) ? Math.floor(claim * 1000) : undefined;
}
