/** Undoes the encodings of a secret, so that it has the same value wherever it is written. */

const ESCAPE = /\\+(["'/$`]?)/g;
const BASE64 = /^(?:[A-Za-z\d+/]{4})+(?:[A-Za-z\d+/]{2}==|[A-Za-z\d+/]{3}=)?$/;
/** `echo` adds a line break to what it encodes. */
const ONE_LINE = /^([ -~]+)\r?\n?$/;
/** Fits any password or token. Longer values are files. */
const ENCODED_LENGTH_MAX = 4_096;

/** Removes the escapes of any number of nested JSON strings. */
export function unescaped(written: string): string {
  return written.replace(ESCAPE, (_, character: string) => character || '\\');
}

export function percentDecoded(written: string): string {
  return written.replace(/%([2-7][\da-f])/gi, (_, code: string) => characterOf(code));
}

export function decodedText(base64: string): string {
  return Buffer.from(base64, 'base64').toString('latin1');
}

/** Returns the line of text that a value encodes in base64, as in a Kubernetes secret. */
export function encodedLine(value: string): string | undefined {
  if (value.length > ENCODED_LENGTH_MAX || !BASE64.test(value)) return undefined;
  return ONE_LINE.exec(decodedText(value))?.[1];
}

export function characterOf(hexCode: string): string {
  return String.fromCharCode(Number.parseInt(hexCode, 16));
}
