/**
 * Passes a provider's streamed response (server-sent events) to the client, for `Relay`. The chunks
 * of one socket read are cut into complete events. The provider's key is masked in them, they are
 * read for usage and errors, and they are sent in one write.
 *
 * It works with these objects, which belong to one provider's attempt at the call:
 * - `call` has the HTTP response to the client.
 * - `attempt.reader` parses the events, and knows the usage and whether the stream has ended.
 * - `client` withholds events while the call could still fail over to another provider.
 * - `ending` charges the call, and finishes the attempt.
 *
 * Bytes are handled as `latin1` text, with one character per byte. So a UTF-8 character that is
 * split between two chunks passes unchanged.
 */
import { Rejection } from '../../errors.js';
import { EventSplitter } from '../../http/event-splitter.js';
import { joined } from '../../http/request-body.js';
import { invalidResponse } from '../providers/provider-errors.js';
import type { RelayEnd, RelayParts } from './relay-end.js';

export class StreamRelay {
  private readonly splitter = new EventSplitter();
  private receivedBytes = 0;
  private isFlushDue = false;

  /**
   * `chunks` have already arrived. `onFlushed` is called after chunks were processed, even if their
   * events were withheld, so that `Relay` can pause or resume the provider's response.
   */
  constructor(
    private readonly relay: RelayParts,
    private readonly ending: RelayEnd,
    private chunks: Buffer[],
    private readonly onFlushed: () => void,
  ) {
    relay.client.begin(relay.attempt.status, relay.state.headers);
    this.flushSoon();
  }

  push(chunk: Buffer): void {
    this.chunks.push(chunk);
    this.flushSoon();
  }

  /** Processes the chunks that have arrived, and writes their events to the client. */
  flush(): void {
    const { ending } = this;
    const { call, attempt, host } = this.relay;
    this.isFlushDue = false;
    if (ending.isFinished) return;
    const isFirst = this.receivedBytes === 0;
    const events = this.processChunks();
    // An error event among them may have finished the attempt.
    if (ending.isFinished) return;
    if (attempt.reader.hasEnded) ending.charge();
    else call.onProgress();
    if (!ending.isClientGone) this.write(events, isFirst);
    if (this.splitter.rest.length > host.limits.eventBytes) {
      ending.cut(invalidResponse('an event that is too large'));
    }
    // Also resumes a response whose last event arrived during a pause, so that its end is read.
    this.onFlushed();
  }

  /** Handles the end of the provider's response, which is a failure without a final event. */
  complete(): void {
    const { ending } = this;
    const { call, attempt } = this.relay;
    const events = this.processChunks();
    // Some servers omit the empty line after their last event.
    const rest = ending.isFinished ? '' : this.processEvents(this.splitter.rest);
    if (ending.isFinished) return;
    if (attempt.reader.isComplete) {
      ending.charge();
      call.response.end(events + rest, 'latin1');
      ending.complete();
    } else {
      if (events !== '') call.response.write(events, 'latin1');
      ending.fail(new Rejection('provider_disconnected', 'The provider ended the stream early.'));
    }
  }

  discard(): void {
    this.chunks = [];
  }

  /** Coalesces the events of one read into one write, without adding a delay. */
  private flushSoon(): void {
    if (this.isFlushDue) return;
    this.isFlushDue = true;
    process.nextTick(flushStream, this);
  }

  /** Writes events. Before the first event, it sends the headers, unless they are withheld. */
  private write(events: string, isFirst: boolean): void {
    const { call, client } = this.relay;
    const isWithheld = client.canMove;
    if (events !== '') call.response.write(events, 'latin1');
    else if (isFirst && !isWithheld) call.response.flushHeaders();
  }

  /** Processes the complete events in the chunks. The splitter keeps an incomplete last one. */
  private processChunks(): string {
    const text = joined(this.chunks).toString('latin1');
    this.chunks = [];
    this.receivedBytes += text.length;
    return this.processEvents(this.splitter.push(text));
  }

  /**
   * Reads events, and returns the text to send to the client now. An error event can make the call
   * fail over or end, so the caller must check `ending.isFinished` afterward.
   */
  private processEvents(unmasked: string): string {
    if (unmasked === '') return '';
    const { ending } = this;
    const { call, attempt, client } = this.relay;
    const { reader } = attempt;
    const events = call.mask.text(unmasked);
    const eventsForClient = reader.takeEvents(events);
    attempt.onEvents();
    const hasOutput = reader.generatedBytes > 0;
    if (hasOutput) ending.onOutput();
    if (reader.isComplete) ending.onResponseEnded(reader.error);
    if (ending.isFinished) return '';
    const staysWithProvider = hasOutput || reader.isComplete;
    return client.pass(events, eventsForClient, staysWithProvider);
  }
}

function flushStream(stream: StreamRelay): void {
  stream.flush();
}
