/**
 * Tells the server which usage batches will never be sent again. The server stores each batch's ID
 * to count it only once, and can then reduce that to one bit. This is best effort: an
 * unacknowledged batch only takes more storage.
 */
import { operation } from '../api/operations.js';
import type { ServerCalls } from '../transport/server-calls.js';

const PER_REQUEST = 32;
/** The server's limit per request. */
const WAITING_MAX = 100;
const TIMEOUT_MS = 8_000;

export class UsageAcknowledgments {
  private waiting: string[] = [];
  private readonly closing = new AbortController();
  private isSending = false;

  constructor(private readonly calls: ServerCalls) {}

  /** Queues an acknowledgment. Call it only after the batch has left the spool. */
  add(batchId: string): void {
    if (this.waiting.length < WAITING_MAX) this.waiting.push(batchId);
    if (this.waiting.length >= PER_REQUEST && !this.isSending) void this.send();
  }

  close(): void {
    this.closing.abort();
  }

  private async send(): Promise<void> {
    this.isSending = true;
    const body = { batchIds: this.waiting.splice(0) };
    await this.calls.call(operation('POST /api/v1/usage/acknowledgments', { body }), {
      withinMs: TIMEOUT_MS,
      isValidBody: ({ compacted }) => typeof compacted === 'number',
      signal: this.closing.signal,
    });
    this.isSending = false;
  }
}
