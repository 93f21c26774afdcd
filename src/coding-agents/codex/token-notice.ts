/**
 * Text that takes the place of a token. Codex hides why its token helper failed, so `halod` prints
 * a notice instead, and the gateway returns its text as the error. A notice grants nothing.
 */
const NOTICE = /^halo_notice_(\d{1,15})_([\w-]{1,4000})$/;
/** In characters. Each takes at most three bytes, so the encoded text fits `NOTICE`. */
const TEXT_LENGTH_MAX = 1_000;

export interface Notice {
  readonly text: string;
  readonly atMs: number;
}

export function encodeNotice({ text, atMs }: Notice): string {
  const encoded = Buffer.from(text.slice(0, TEXT_LENGTH_MAX)).toString('base64url');
  return `halo_notice_${Math.floor(atMs)}_${encoded}`;
}

/** Returns the notice without control characters, or undefined for any other credential. */
export function decodeNotice(credential: string): Notice | undefined {
  const [, atMs, encoded] = NOTICE.exec(credential) ?? [];
  if (encoded === undefined) return undefined;
  const text = Buffer.from(encoded, 'base64url').toString();
  return { text: text.replace(/\p{Cc}/gu, ' '), atMs: Number(atMs) };
}
