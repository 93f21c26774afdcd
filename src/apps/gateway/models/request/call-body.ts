/**
 * Holds a model call's request body for as long as another provider may need it. The parsed form is
 * large, so it is built on demand, and is not kept while the call runs.
 */
import { JsonObject } from '../../http/json-object.js';
import type { ModelRequest } from './model-request.js';

const RELEASED = Buffer.alloc(0);

export class CallBody {
  private cached: JsonObject | undefined;

  constructor(private bytes: Buffer) {}

  /** The parsed body. Throws a `Rejection` for invalid JSON. */
  get parsed(): JsonObject {
    this.cached ??= new JsonObject(this.bytes);
    return this.cached;
  }

  /** Replaces the client's bytes for every provider, as after hiding secrets. */
  replace(bytes: Buffer): void {
    this.bytes = bytes;
    this.cached = undefined;
  }

  /** Hands the parsed body over to be edited for one provider. A failover parses it again. */
  take(): JsonObject {
    const { parsed } = this;
    this.cached = undefined;
    return parsed;
  }

  /** Frees the body once no attempt can follow `last`, whose response may run for minutes. */
  release(last: ModelRequest): void {
    this.bytes = RELEASED;
    last.body = RELEASED;
  }
}
