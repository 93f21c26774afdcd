/**
 * Frees a buffer that will not be read again. Garbage buffers otherwise pile up until V8 starts a
 * full collection. A part of a larger allocation is left to the collector.
 */
export function freeBuffer(buffer: Buffer): void {
  const memory = buffer.buffer;
  if (buffer.length === 0 || memory.byteLength !== buffer.length) return;
  if (memory instanceof ArrayBuffer) memory.transfer(0);
}
