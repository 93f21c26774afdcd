/** Relays one response of an MCP server: a stream event by event, and anything else whole. */
import type { ServerResponse } from 'node:http';
import type { Dispatcher } from 'undici';
import type { Pass } from '../admission/pass.js';
import { Rejection } from '../errors.js';
import { eventData, parsed } from '../http/event-data.js';
import { EventSplitter } from '../http/event-splitter.js';
import { responseHead } from '../http/headers.js';
import type { KeyMask } from '../http/key-mask.js';
import { type Allocation, type Buffers, joined } from '../http/request-body.js';
import type { Limits } from '../limits.js';
import { requestedRound } from './message.js';
import { SESSION_HEADER, type Sessions } from './sessions.js';

/** What a relay is made of. */
export interface McpRelayParts {
  readonly response: ServerResponse;
  readonly pass: Pass;
  readonly mask: KeyMask;
  readonly sessions: Sessions;
  readonly buffers: Buffers;
  readonly allocation: Allocation;
  readonly limits: Limits;
  /** If set, a request for more input reaches the client only after this has resolved. */
  readonly onInputRequired: ((round: string) => Promise<void>) | undefined;
  /** Called once. After a rejection, the owner ends the response. */
  readonly onEnd: (rejection: Rejection | undefined) => void;
}

/** Aborts the upstream request when the pass ends or the client disconnects. */
export class McpRelay implements Dispatcher.DispatchHandlers {
  private abort: (() => void) | undefined;
  private isOver = false;
  private status = 0;
  private readonly headers: string[] = [];
  private splitter: EventSplitter | undefined;
  private readonly chunks: Buffer[] = [];
  private bytes = 0;
  /** Set from the first request for more input. Later output queues behind it. */
  private reporting: Promise<void> | undefined;

  constructor(private readonly parts: McpRelayParts) {
    parts.pass.onEnd = (reason) => this.stop(reason);
    // Since MCP 2026-07-28, closing the connection is how a client cancels a request.
    parts.response.once('close', () => this.stop(undefined));
  }

  onConnect(abort: () => void): void {
    this.abort = abort;
    if (this.isOver) abort();
  }

  onHeaders(status: number, raw: Buffer[], resume: () => void): boolean {
    if (status < 200 || this.isOver) return true;
    const { response, mask, sessions } = this.parts;
    const { headers, isEventStream, isCompressed } = responseHead(raw, mask);
    if (status === 401) {
      const message = 'The MCP server rejected the gateway’s key.';
      return this.stop(new Rejection('provider_key_refused', message));
    }
    if (isCompressed) return this.stop(unusable('a compressed response'));
    if (status >= 300 && status < 400) {
      return this.stop(
        unusable('a redirect. Check its configured URL, including a trailing slash'),
      );
    }
    this.status = status;
    for (let index = 0; index < headers.length; index += 2) {
      const [name, value] = [headers[index] as string, headers[index + 1] as string];
      // The server's challenge would send the client to another authorization server.
      if (name === 'www-authenticate') continue;
      this.headers.push(name, name === SESSION_HEADER ? sessions.seal(value) : value);
    }
    if (!isEventStream) return true;
    this.splitter = new EventSplitter();
    response.on('drain', resume).writeHead(status, this.headers);
    // Corked, so that an event in the same read leaves in the same write.
    response.cork();
    response.flushHeaders();
    process.nextTick(() => response.uncork());
    return true;
  }

  onData(chunk: Buffer): boolean {
    if (this.isOver) return false;
    const { response, pass, mask, buffers, allocation, limits } = this.parts;
    pass.hasMoved = true;
    if (this.splitter !== undefined) {
      const events = this.splitter.push(chunk.toString('latin1'));
      if (this.splitter.rest.length > limits.eventBytes) return this.stop(tooMuch());
      this.report(events, eventData);
      if (this.reporting === undefined) {
        return events === '' || response.write(mask.text(events), 'latin1');
      }
      this.bytes += events.length;
      this.afterReport(() => response.write(mask.text(events), 'latin1'));
      return this.bytes <= limits.eventBytes || this.stop(tooMuch());
    }
    this.bytes += chunk.length;
    if (this.bytes > limits.eventBytes) return this.stop(tooMuch());
    if (buffers.bytes + chunk.length > limits.bufferedBytes) {
      return this.stop(new Rejection('overloaded', 'The gateway holds too much data in memory.'));
    }
    buffers.add(allocation, chunk.length);
    this.chunks.push(chunk);
    return true;
  }

  onComplete(): void {
    if (this.isOver) return;
    const rest = this.splitter?.rest ?? joined(this.chunks).toString('latin1');
    this.report(rest, (text) => (this.splitter ? eventData(`${text}\n`) : [parsed(text)]));
    this.afterReport(() => this.finish(rest));
  }

  private report(latin1: string, messagesIn: (text: string) => readonly unknown[]): void {
    const { onInputRequired } = this.parts;
    if (!onInputRequired || this.reporting || !latin1.includes('input_required')) return;
    const messages = messagesIn(Buffer.from(latin1, 'latin1').toString());
    const [round] = messages.flatMap((message) => requestedRound(message) ?? []);
    if (round !== undefined) this.reporting = onInputRequired(round);
  }

  private afterReport(write: () => void): void {
    if (this.reporting === undefined) write();
    else void this.reporting.then(() => this.isOver || write());
  }

  private finish(rest: string): void {
    this.isOver = true;
    const { response, mask, onEnd } = this.parts;
    if (this.splitter === undefined) {
      if (this.status !== 204) this.headers.push('content-length', String(rest.length));
      response.writeHead(this.status, this.headers);
    }
    response.end(mask.text(rest), 'latin1');
    onEnd(undefined);
  }

  onError(): void {
    this.stop(
      this.abort === undefined
        ? new Rejection('provider_unreachable', 'The MCP server is unreachable.')
        : new Rejection('provider_disconnected', 'The MCP server’s response ended early.'),
    );
  }

  private stop(rejection: Rejection | undefined): false {
    if (this.isOver) return false;
    this.isOver = true;
    this.abort?.();
    this.parts.onEnd(rejection);
    return false;
  }
}

function unusable(what: string): Rejection {
  return new Rejection('provider_response_invalid', `The MCP server sent ${what}.`);
}

function tooMuch(): Rejection {
  return unusable('a message that is too large');
}
