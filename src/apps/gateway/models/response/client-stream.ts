/**
 * The start of a streamed response to the client. While another provider could take over, this
 * one's events are withheld, and the client receives only enough to keep its connection alive.
 */
import type { ServerResponse } from 'node:http';
import { adapterOf } from '../../http/coding-agents.js';
import type { ModelRequest } from '../request/model-request.js';

const STREAM_HEADERS = ['x-accel-buffering', 'no'];
/** Headers are withheld this long, so that an early failover can still send its own. */
const KEEP_ALIVE_AFTER_MS = 2_000;
/** Below the minute after which proxies and load balancers end a silent request by default. */
const THREAD_SILENCE_MS = 45_000;
/** Keep-alives of the gateway's own hide a stall from the client's timeout, so they must end. */
const WITHHELD_MAX_MS = 60_000;
const WITHHELD_BYTES_MAX = 1024 * 1024;
const PING = 'event: ping\ndata: {"type":"ping"}\n\n';
const COMMENT = ': waiting\n\n';

export class ClientStream {
  /** The events as they arrived, and as the client is to receive them. */
  private withheld: { text: string; shown: string } | undefined;
  /** Defined once the provider has begun a streamed response. */
  private head: readonly [status: number, headers: string[]] | undefined;

  constructor(
    private readonly response: ServerResponse,
    private readonly request: Pick<ModelRequest, 'endpoint' | 'continuesThread'>,
    private readonly onText: ((text: string) => void) | undefined,
    isWithheld: boolean,
  ) {
    if (isWithheld) this.withheld = { text: '', shown: '' };
  }

  /** False once the client may have received one of this provider's events. */
  get canMove(): boolean {
    return this.withheld !== undefined;
  }

  begin(status: number, headers: readonly string[]): void {
    this.head = [status, [...headers, ...STREAM_HEADERS]];
    if (!this.canMove) this.writeHead();
  }

  /** Returns what is to be written now. `isDecided`: the call stays with this provider. */
  pass(text: string, shown: string, isDecided: boolean): string {
    const { withheld } = this;
    if (withheld === undefined) {
      this.onText?.(text);
      return shown;
    }
    withheld.text += text;
    withheld.shown += shown;
    if (!isDecided && withheld.text.length <= WITHHELD_BYTES_MAX) return '';
    this.withheld = undefined;
    this.writeHead();
    return this.pass(withheld.text, withheld.shown, true);
  }

  /** Call this about once a second, with the time since the request was sent. */
  keepAlive(elapsedMs: number): void {
    const { response, head } = this;
    if (elapsedMs >= WITHHELD_MAX_MS) {
      if (head !== undefined) this.release();
      return;
    }
    // A thread moves only if its client replays it, which takes an error status, not an event.
    const needsStatus = this.request.continuesThread && elapsedMs < THREAD_SILENCE_MS;
    if (this.canMove && elapsedMs >= KEEP_ALIVE_AFTER_MS && !needsStatus) this.writeHead();
    if (!response.headersSent || (head !== undefined && !this.canMove)) return;
    const event = this.canMove ? adapterOf(response.req)?.keepAliveEvent : undefined;
    response.write(this.request.endpoint.name === 'messages' ? PING : (event ?? COMMENT));
  }

  /** Sends what is withheld, because the call stays with this provider after all. */
  private release(): void {
    if (!this.canMove) return;
    const events = this.pass('', '', true);
    if (events !== '') this.response.write(events, 'latin1');
    else this.response.flushHeaders();
  }

  /** An earlier provider's attempt may already have written the headers. */
  private writeHead(): void {
    if (this.head && !this.response.headersSent) this.response.writeHead(...this.head);
  }
}
