/** One connection of the portable front end. It serves its requests one at a time, in order. */

import type { Socket } from 'node:net';

import ipaddr = require('ipaddr.js');

import { IncomingMessage, ServerResponse } from '#runtime/node-http.js';
import { systemClock } from '#runtime/time/clock.js';
import { type BaseRequest, NO_ADDRESS } from '../base-request.js';
import { holdInput } from './upgrade-offer.js';

/** How long input is still read and discarded after a rejection, unless the client closes first. */
const LINGER_MS = 5_000;

export type Serve = (connection: Connection, response: ServerResponse) => void;

export class Connection {
  /** The request whose turn it is, or the last one. */
  request: BaseRequest | undefined;
  /** The response to the request that arrived last. */
  private last: ServerResponse | undefined;
  private waiting = 0;
  private isBroken = false;
  private releaseInput: (() => void) | undefined;
  private peer: ArrayBuffer | undefined;

  constructor(readonly socket: Socket) {
    // Node removes its own listener when it hands over the socket. A close event always follows.
    socket.on('error', () => undefined);
    socket.once('close', () => this.request?.aborted());
  }

  get address(): ArrayBuffer {
    this.peer ??= bytesOf(this.socket.remoteAddress ?? '');
    return this.peer;
  }

  /**
   * Calls `serve` when the earlier responses are sent. Node would run pipelined requests at once,
   * although one may depend on the effect of another (RFC 9112 §9.3.2).
   */
  enqueue(response: ServerResponse, serve: Serve): void {
    this.last = response;
    if (response.socket !== null) {
      serve(this, response);
      return;
    }
    this.waiting += 1;
    response.once('socket', () => {
      this.waiting -= 1;
      if (this.socket.destroyed) return;
      if (this.isBroken && !response.req.complete) this.reject(response, 400);
      else serve(this, response);
    });
  }

  /**
   * Answers input that Node cannot parse, after the requests before it. Node's own answer comes at
   * once, and a client would take it for the response to an earlier request that took effect.
   */
  rejectInput(status: number): void {
    if (this.isBroken) return;
    this.isBroken = true;
    const { last, socket } = this;
    if (last === undefined || last.req.complete) {
      this.afterLastResponse(() => {
        const response = new ServerResponse(new IncomingMessage(socket));
        response.assignSocket(socket);
        this.reject(response, status);
      });
    } else if (last.headersSent) this.request?.cut();
    else if (last.socket !== null) {
      this.request?.aborted();
      this.reject(last, status);
    }
  }

  /**
   * Answers a request that is not valid HTTP, and closes the connection in stages (RFC 9112 §9.6).
   * The response has no body and is never ended, because Node would then close at once. Further
   * input would cause a reset, which discards earlier responses that the client has not yet read.
   */
  reject(response: ServerResponse, status: number): void {
    const { socket } = this;
    this.isBroken = true;
    response.writeHead(status, { 'content-length': 0, connection: 'close' }).flushHeaders();
    response.req.resume();
    socket.end();
    const timer = systemClock.schedule(() => socket.destroy(), LINGER_MS);
    socket.once('close', () => timer.cancel());
  }

  /**
   * Keeps the input of a socket that Node has handed over after an offer to upgrade. Calls
   * `onDeclined` if that request gets an ordinary response and the connection stays open.
   */
  hold(rest: Buffer, onDeclined: () => void): void {
    this.releaseInput = holdInput(this.socket, rest);
    this.afterLastResponse(() => {
      this.release();
      if (this.socket.readableEnded) this.socket.end();
      else onDeclined();
    });
  }

  /** Ends a hold. False if there was none. */
  release(): boolean {
    const { releaseInput } = this;
    this.releaseInput = undefined;
    releaseInput?.();
    return releaseInput !== undefined;
  }

  /** Frees the last request of a connection that was upgraded, and may stay open for weeks. */
  forgetRequests(): void {
    this.request = undefined;
    this.last = undefined;
  }

  /** Calls `next` once the last response is sent, unless that response closes the connection. */
  private afterLastResponse(next: () => void): void {
    const { last, socket } = this;
    const proceed = (): void => {
      if (socket.writable) next();
    };
    const isDetached = last === undefined || (last.writableEnded && last.socket === null);
    if (isDetached && this.waiting === 0) proceed();
    else last?.once('finish', proceed);
  }
}

function bytesOf(address: string): ArrayBuffer {
  if (!ipaddr.isValid(address)) return NO_ADDRESS;
  return Uint8Array.from(ipaddr.parse(address).toByteArray()).buffer;
}
