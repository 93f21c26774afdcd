/** Reads a stream to its end. Past `bytesMax`, destroys it and throws what `tooLarge` returns. */
export async function readCapped(
  stream: AsyncIterable<Buffer | string>,
  bytesMax: number,
  tooLarge: () => Error,
): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of stream) {
    bytes += Buffer.byteLength(chunk);
    if (bytes > bytesMax) throw tooLarge();
    chunks.push(typeof chunk === 'string' ? Buffer.from(chunk) : chunk);
  }
  return Buffer.concat(chunks);
}
