/** Reads the lines of a UTF-8 or UTF-16LE text file of any length. */
import { createReadStream } from 'node:fs';
import { open } from 'node:fs/promises';
import { createInterface } from 'node:readline';

/** The UTF-16LE byte-order mark, which PowerShell's `>` writes. */
const UTF_16 = 'fffe';

/** Strips line endings and the byte-order mark. Rejects with file system errors. */
export async function* textLines(path: string): AsyncGenerator<string> {
  const file = await open(path, 'r');
  const { buffer } = await file.read(Buffer.alloc(2), 0, 2, 0).finally(() => file.close());
  const encoding = buffer.toString('hex') === UTF_16 ? 'utf16le' : 'utf8';
  const input = createReadStream(path, encoding);
  let isFirst = true;
  for await (const line of createInterface({ input, crlfDelay: Infinity })) {
    yield isFirst ? line.replace(/^\ufeff/, '') : line;
    isFirst = false;
  }
}
