/** Encodes arbitrary text, such as a user name, as a header value. */

const HEADER_SAFE = /^[!-$&-~]*$/;

/** Percent-encodes `%` and all UTF-8 bytes outside visible ASCII. */
export function headerEncoded(text: string): string {
  if (HEADER_SAFE.test(text)) return text;
  let encoded = '';
  for (const byte of Buffer.from(text, 'utf8')) {
    encoded +=
      byte > 0x20 && byte < 0x7f && byte !== 0x25
        ? String.fromCharCode(byte)
        : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
  }
  return encoded;
}
