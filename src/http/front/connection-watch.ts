/**
 * Timeouts for the connections of a `node:http` server. Node's own leave gaps: empty lines keep an
 * idle connection open forever, and so do pipelined requests whose responses are never read. They
 * also run on the wall clock, so that after a stall they close connections whose requests have
 * arrived meanwhile. Here time counts in ticks, and a stall of any length is one tick.
 */

import type { Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { repeat, systemClock, type Timer } from '#runtime/time/clock.js';
import { cutConnection } from './cut-connection.js';

export interface ConnectionTimeouts {
  /** The time for a whole request head, from the previous response, and for progress of a body. */
  readonly receivingMs: number;
  /** The bytes of a body that count as progress. */
  readonly bodyBytesMin: number;
  /** The time for a write that the client does not read. */
  readonly sendingMs: number;
  /** Replaces `sendingMs` until the response has ended, if the handler has deadlines of its own. */
  readonly streamingMs?: number;
}

/** Pipelined requests that may wait for their turn. Node would queue any number of them. */
export const WAITING_MAX = 256;
const TICK_MS = 1_000;
/** Node shows no progress within one write, so a large one gets the time for 16 KB/s. */
const SLOWEST_BYTES_PER_MS = 16;

/** While `handling`, the server is at work and no timeout applies. */
type Phase = 'waiting' | 'receiving' | 'handling' | 'sending';

interface Watched {
  /** The response whose turn it is, or the last one. */
  response: ServerResponse | undefined;
  /** The number of pipelined requests behind that response. */
  queued: number;
  phase: Phase;
  /** The bytes read or sent when the connection last made progress. */
  bytes: number;
  waitedMs: number;
}

export class ConnectionWatch {
  private readonly watched = new Map<Socket, Watched>();
  /** Runs only while there are connections. */
  private timer: Timer | undefined;

  constructor(
    server: Server,
    private readonly timeouts: ConnectionTimeouts,
  ) {
    server.on('connection', (socket) => this.add(socket));
  }

  /** Notes a new request. The server must call this for each one. */
  began(response: ServerResponse): void {
    const { socket } = response.req;
    const watched = this.watched.get(socket);
    if (watched === undefined) return;
    if (response.socket !== null) {
      watched.response = response;
      watched.phase = 'handling';
      return;
    }
    watched.queued += 1;
    if (watched.queued > WAITING_MAX) cutConnection(socket, watched.response);
    response.once('socket', () => {
      watched.queued -= 1;
      this.began(response);
    });
  }

  /** Stops watching a connection that no longer speaks HTTP. */
  release(socket: Socket): void {
    this.watched.delete(socket);
    if (this.watched.size > 0) return;
    this.timer?.cancel();
    this.timer = undefined;
  }

  cutAll(): void {
    for (const [socket, { response }] of this.watched) cutConnection(socket, response);
  }

  private add(socket: Socket): void {
    if (this.watched.has(socket)) return;
    this.watched.set(socket, {
      response: undefined,
      queued: 0,
      phase: 'waiting',
      bytes: 0,
      waitedMs: 0,
    });
    socket.once('close', () => this.release(socket));
    // After a stall, timers run first, so let the server read what has arrived meanwhile.
    this.timer ??= repeat(systemClock, TICK_MS, () => systemClock.afterTurn(() => this.tick()));
  }

  private tick(): void {
    for (const [socket, watched] of this.watched) {
      if (this.hasExpired(socket, watched)) cutConnection(socket, watched.response);
    }
  }

  private hasExpired(socket: Socket, watched: Watched): boolean {
    const { receivingMs, bodyBytesMin, sendingMs, streamingMs = sendingMs } = this.timeouts;
    const phase = phaseOf(socket, watched.response);
    const blockedBytes = socket.writableLength;
    const bytes = phase === 'sending' ? socket.bytesWritten - blockedBytes : socket.bytesRead;
    const hasProgressed =
      phase !== watched.phase ||
      phase === 'handling' ||
      (phase === 'sending' && bytes > watched.bytes) ||
      (phase === 'receiving' && bytes >= watched.bytes + bodyBytesMin);
    if (hasProgressed) {
      watched.phase = phase;
      watched.bytes = bytes;
      watched.waitedMs = 0;
      return false;
    }
    watched.waitedMs += TICK_MS;
    if (phase !== 'sending') return watched.waitedMs >= receivingMs;
    const blockedMaxMs = watched.response?.writableEnded === false ? streamingMs : sendingMs;
    return watched.waitedMs >= Math.max(blockedMaxMs, blockedBytes / SLOWEST_BYTES_PER_MS);
  }
}

function phaseOf(socket: Socket, response: ServerResponse | undefined): Phase {
  if (socket.writableLength > 0) return 'sending';
  if (response === undefined) return 'waiting';
  if (!response.req.complete) return 'receiving';
  if (response.writableEnded) return 'waiting';
  // A client that has closed its side may be gone, which shows only when something is written.
  return socket.readableEnded ? 'sending' : 'handling';
}
