/**
 * Reads request bodies, and accounts for the memory that requests and buffered responses take. It
 * limits the size of one body, the share of one caller, and the total.
 *
 * A `Pass` represents one running call, and its `owner` is the user or workload that made it.
 */

import type { IncomingMessage, ServerResponse } from 'node:http';
import { freeBuffer } from '#runtime/free-buffer.js';
import type { Pass } from '../admission/pass.js';
import { Rejection } from '../errors.js';
import type { Limits } from '../limits.js';
import { expectsContinue } from './headers.js';

export class Buffers {
  /** The bytes in memory for all calls. */
  bytes = 0;
  private readonly byOwner = new Map<string, number>();

  constructor(private readonly limits: Limits) {}

  /**
   * Returns whether the caller may buffer `bytes` more. It gets half of what the others leave free,
   * so some is always left for the next caller.
   */
  fits({ owner }: Pass, bytes: number): boolean {
    const own = this.byOwner.get(owner) ?? 0;
    const others = this.bytes - own;
    return own + bytes <= (this.limits.bufferedBytes - others) / 2;
  }

  add(pass: Pass, bytes: number): void {
    pass.bufferedBytes += bytes;
    this.bytes += bytes;
    const own = (this.byOwner.get(pass.owner) ?? 0) + bytes;
    if (own > 0) this.byOwner.set(pass.owner, own);
    else this.byOwner.delete(pass.owner);
  }

  /** Counts bytes that the call keeps in addition to its body. Throws `Rejection` if too many. */
  reserve(pass: Pass, bytes: number): void {
    if (bytes > 0 && !this.fits(pass, bytes)) throw overloaded();
    this.add(pass, bytes);
  }

  /** Releases all the bytes that are counted for the call. Idempotent. */
  free(pass: Pass): void {
    this.add(pass, -pass.bufferedBytes);
  }

  /**
   * Resolves with the body, or with undefined if the client disconnected. Bytes count as they
   * arrive, so a client cannot reserve memory by declaring a length. Rejects with `Rejection`.
   */
  read(
    request: IncomingMessage,
    response: ServerResponse,
    pass: Pass,
    bodyBytes = this.limits.bodyBytes,
  ): Promise<Buffer | undefined> {
    return new Promise((resolve, reject) => {
      const { 'content-length': declared, 'content-encoding': encoding } = request.headers;
      if (request.destroyed) return resolve(undefined);
      if (Number(declared) > bodyBytes) return reject(tooLarge(bodyBytes));
      if (encoding !== undefined && encoding !== 'identity') {
        return reject(new Rejection('request_invalid', 'The body must not be compressed.'));
      }
      if (expectsContinue(request)) response.writeContinue();
      const chunks: Buffer[] = [];
      let bytes = 0;
      // The rest is read and discarded: most clients finish sending before they read a response.
      const fail = (reason: Rejection): void => {
        request.off('data', onData);
        chunks.length = 0;
        reject(reason);
      };
      const onData = (chunk: Buffer): void => {
        bytes += chunk.length;
        if (bytes > bodyBytes) fail(tooLarge(bodyBytes));
        else if (!this.fits(pass, chunk.length)) fail(overloaded());
        else {
          this.add(pass, chunk.length);
          chunks.push(chunk);
        }
      };
      const onClose = (): void => resolve(undefined);
      pass.onEnd = fail;
      request.on('data', onData).on('close', onClose);
      request.once('end', () => {
        // The listeners are removed to free the body. They refer to this promise, which refers to
        // the body, and the request would keep them until the call ends.
        request.off('data', onData).off('close', onClose);
        resolve(joined(chunks));
        if (chunks.length > 1) chunks.forEach(freeBuffer);
        chunks.length = 0;
      });
    });
  }
}

export function joined(chunks: readonly Buffer[]): Buffer {
  return chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks);
}

function tooLarge(bytesMax: number): Rejection {
  return new Rejection('body_too_large', `The body exceeds ${bytesMax} bytes.`);
}

function overloaded(): Rejection {
  const message = 'This caller’s running calls fill its share of the gateway’s memory.';
  return new Rejection('overloaded', message, { 'retry-after': '1' });
}
