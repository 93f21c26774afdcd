import type { Readable } from 'node:stream';

/**
 * Reads a stream to its end. Past `bytesMax`, destroys it and rejects with what `tooLarge` returns.
 * It listens to events, because the first use of a stream's iterator would slow down every hook.
 */
export function readCapped(
  source: NodeJS.ReadableStream,
  bytesMax: number,
  tooLarge: () => Error,
): Promise<Buffer> {
  const stream = source as Readable;
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    const onClose = (): void => reject(stream.errored ?? new Error('the input ended early'));
    if (stream.destroyed) onClose();
    stream.on('data', (chunk: Buffer | string) => {
      bytes += Buffer.byteLength(chunk);
      if (bytes <= bytesMax) {
        chunks.push(typeof chunk === 'string' ? Buffer.from(chunk) : chunk);
      } else {
        reject(tooLarge());
        stream.destroy();
      }
    });
    stream.on('end', () => resolve(Buffer.concat(chunks)));
    stream.on('error', reject).on('close', onClose);
  });
}
