/** The headers that a webhook sink reads from files, such as a SIEM's credential. */
import { readText, whyUnreadable } from '#command-line/files/private-file.js';
import { onlySecret } from '#runtime/text/secret-lines.js';

const NAME = /^[A-Za-z][\w-]{0,63}$/;
/** Headers that cannot come from a file: Halos sets them, or they control the connection. */
const RESERVED =
  /^(?:(?:x-halo|content|proxy)-.*|host|connection|transfer-encoding|te|trailer|upgrade|expect)$/i;
/** A valid header value. Servers commonly accept 8 KiB of headers in total. */
const VALUE = /^[ -~]{1,4096}$/;

export function headerNamesError(names: readonly string[]): string | undefined {
  if (!names.every((name) => NAME.test(name))) return 'headerFiles has an invalid header name';
  const reserved = names.find((name) => RESERVED.test(name));
  if (reserved !== undefined) return `headerFiles cannot set ${reserved}`;
  const distinct = new Set(names.map((name) => name.toLowerCase()));
  return distinct.size < names.length ? 'headerFiles names a header twice' : undefined;
}

/** Reads a header's value. An error's message follows the header's name, and quotes no content. */
export async function readHeaderValue(file: string): Promise<string> {
  const value = await readText(file)
    .then(onlySecret)
    .catch((error: unknown) => {
      throw new Error(`cannot be read (${whyUnreadable(error)})`);
    });
  if (VALUE.test(value)) return value;
  throw new Error('must be one line of 1 to 4,096 ASCII characters');
}
