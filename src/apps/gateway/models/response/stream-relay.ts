/**
 * Passes a provider's streamed response to the client, for `Relay`. The chunks of one read are cut
 * into complete events, masked, read for usage and errors, and sent in one write.
 */
import { Rejection } from '../../errors.js';
import { EventSplitter } from '../../http/event-splitter.js';
import { joined } from '../../http/request-body.js';
import { invalidResponse } from '../providers/provider-errors.js';
import type { RelayEnd, RelayParts } from './relay-end.js';

export class StreamRelay {
  private readonly splitter = new EventSplitter();
  private bytes = 0;
  private isFlushDue = false;

  /** `chunks` have already arrived. `onFlushed` is called after each write to the client. */
  constructor(
    private readonly parts: RelayParts,
    private readonly end: RelayEnd,
    private chunks: Buffer[],
    private readonly onFlushed: () => void,
  ) {
    parts.client.begin(parts.attempt.status, parts.state.headers);
    this.flushSoon();
  }

  push(chunk: Buffer): void {
    this.chunks.push(chunk);
    this.flushSoon();
  }

  flush(): void {
    const { end } = this;
    const { call, attempt, client, host } = this.parts;
    const { response } = call;
    this.isFlushDue = false;
    if (end.isFinished) return;
    const isFirst = this.bytes === 0;
    const events = this.takeChunks();
    if (end.isFinished) return;
    if (attempt.reader.hasEnded) end.charge();
    else call.onProgress();
    if (events !== '' && !end.isClientGone) response.write(events, 'latin1');
    else if (isFirst && !end.isClientGone && !client.canMove) response.flushHeaders();
    if (this.splitter.rest.length > host.limits.eventBytes) {
      end.cut(invalidResponse('an event that is too large'));
    }
    // Also resumes a response whose last event arrived during a pause, so that its end is read.
    this.onFlushed();
  }

  complete(): void {
    const { end } = this;
    const { call, attempt } = this.parts;
    const events = this.takeChunks();
    // Some servers omit the empty line after their last event.
    const rest = end.isFinished ? '' : this.takeEvents(this.splitter.rest);
    if (end.isFinished) return;
    if (attempt.reader.isComplete) {
      end.charge();
      call.response.end(events + rest, 'latin1');
      end.complete();
    } else {
      if (events !== '') call.response.write(events, 'latin1');
      end.fail(new Rejection('provider_disconnected', 'The provider ended the stream early.'));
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

  private takeChunks(): string {
    const text = joined(this.chunks).toString('latin1');
    this.chunks = [];
    this.bytes += text.length;
    return this.takeEvents(this.splitter.push(text));
  }

  /** Returns the text to send to the client now. An error event may make the call fail over. */
  private takeEvents(unmasked: string): string {
    if (unmasked === '') return '';
    const { end } = this;
    const { call, attempt, client } = this.parts;
    const { reader } = attempt;
    const events = call.mask.text(unmasked);
    const shown = reader.takeEvents(events);
    attempt.onEvents();
    const hasOutput = reader.generatedBytes > 0;
    if (hasOutput) end.onOutput();
    if (reader.isComplete) end.onResponseEnded(reader.error);
    return end.isFinished ? '' : client.pass(events, shown, hasOutput || reader.isComplete);
  }
}

function flushStream(stream: StreamRelay): void {
  stream.flush();
}
