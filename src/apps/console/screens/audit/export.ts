/**
 * Downloads the audit log. A proxy can turn a cut response into one that looks complete, so the
 * content decides: a whole export ends with a checkpoint that covers the log as it was before.
 */
import { get, request } from '../../api/client.js';

/** More than a checkpoint record. */
const TAIL_BYTES = 16 * 1024;

export async function wholeExport(): Promise<Blob> {
  const { head } = await get<{ head: { seq: number } }>('/audit?tail=1');
  const response = await request('/audit/export', { isUnbounded: true });
  const file = await response.blob().catch(() => undefined);
  if (file !== undefined && lastCheckpoint(await file.slice(-TAIL_BYTES).text()) >= head.seq) {
    return file;
  }
  throw new Error('The export was cut off, so nothing was saved. Try again.');
}

/** The sequence number of the final line, if that is a whole checkpoint. Otherwise NaN. */
function lastCheckpoint(tail: string): number {
  try {
    const { kind, seq } = JSON.parse(tail.split('\n').at(-2) ?? '');
    return tail.endsWith('\n') && kind === 'chain.checkpoint' ? seq : Number.NaN;
  } catch {
    return Number.NaN;
  }
}
