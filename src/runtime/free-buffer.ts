/**
 * Frees a buffer that will not be read again. Garbage buffers otherwise pile up until V8 starts a
 * full collection. A part of a larger allocation is left to the collector, and so is everything on
 * Node 20, which lacks `transfer`.
 */
export function freeBuffer(buffer: Buffer): void {
  const memory: { byteLength: number; transfer?(length: number): unknown } = buffer.buffer;
  if (buffer.length > 0 && memory.byteLength === buffer.length) memory.transfer?.(0);
}
