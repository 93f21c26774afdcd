/** A secret that can be replaced, while its predecessor stays valid for an overlap. */
export interface Rotated {
  readonly digest: string;
  readonly previousDigest: string | undefined;
  readonly previousUntilMs: number;
}

/** The fields that keep the secret with this digest valid for the overlap, once it is replaced. */
export function overlapOf(
  digest: string,
  overlapSeconds: number,
  nowMs: number,
): Omit<Rotated, 'digest'> {
  if (overlapSeconds === 0) return { previousDigest: undefined, previousUntilMs: 0 };
  return { previousDigest: digest, previousUntilMs: nowMs + overlapSeconds * 1000 };
}

export function isLiveSecret(owner: Rotated, digest: string, storeTimeMs: number): boolean {
  if (owner.digest === digest) return true;
  return owner.previousDigest === digest && storeTimeMs < owner.previousUntilMs;
}
