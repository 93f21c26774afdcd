/** Reads the lines of a UTF-8 or UTF-16LE text file of any length. */
import { createReadStream } from 'node:fs';
import { open } from 'node:fs/promises';

/** The UTF-16LE byte-order mark, which PowerShell's `>` writes. */
const UTF_16 = 'fffe';

/** Yields lines without their endings or a byte-order mark. Rejects with file system errors. */
export async function* textLines(path: string): AsyncGenerator<string> {
  const file = await open(path, 'r');
  const { buffer } = await file.read(Buffer.alloc(2), 0, 2, 0).finally(() => file.close());
  const encoding = buffer.toString('hex') === UTF_16 ? 'utf16le' : 'utf8';
  let isFirst = true;
  for await (const line of splitLines(createReadStream(path, encoding))) {
    yield isFirst ? line.replace(/^\ufeff/, '') : line;
    isFirst = false;
  }
}

/**
 * Splits at line feeds only. Newer versions of `node:readline` also split at U+2028, which a JSON
 * string can contain.
 */
export async function* splitLines(chunks: AsyncIterable<string>): AsyncGenerator<string> {
  let rest = '';
  for await (const chunk of chunks) {
    const lines = chunk.split('\n');
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? '';
    for (const line of lines) yield line.endsWith('\r') ? line.slice(0, -1) : line;
  }
  if (rest !== '') yield rest;
}
