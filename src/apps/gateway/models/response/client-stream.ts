/**
 * Controls when a streamed response starts to reach the client. A call can fail over only while the
 * client has none of a provider's events. So while another provider could take over, the headers
 * and events are withheld, until there is output, the stream ends, or a limit is reached. Meanwhile
 * the client receives only enough to keep its connection alive.
 */
import type { ServerResponse } from 'node:http';
import { adapterOf } from '../../http/coding-agents.js';
import type { ModelRequest } from '../request/model-request.js';

const STREAM_HEADERS = ['x-accel-buffering', 'no'];
/** Headers are withheld this long, so that an early failover can still send its own. */
const KEEP_ALIVE_AFTER_MS = 2_000;
/**
 * How long the headers are withheld for a call that continues a thread (a conversation that the
 * provider stores). It is below the minute after which proxies and load balancers end a silent
 * request by default.
 */
const THREAD_SILENCE_MS = 45_000;
/**
 * How long events are withheld. The gateway's keep-alives hide a stall from the client's timeout.
 */
const WITHHELD_MAX_MS = 60_000;
const WITHHELD_BYTES_MAX = 1024 * 1024;
const PING = 'event: ping\ndata: {"type":"ping"}\n\n';
const COMMENT = ': waiting\n\n';

export class ClientStream {
  /** The events as they arrived, and as the client is to receive them. */
  private withheld: { text: string; shown: string } | undefined;
  /** The status and headers, once the provider has begun a streamed response. */
  private head: readonly [status: number, headers: string[]] | undefined;

  constructor(
    private readonly response: ServerResponse,
    private readonly request: Pick<ModelRequest, 'endpoint' | 'continuesThread'>,
    private readonly onText: ((text: string) => void) | undefined,
    isWithheld: boolean,
  ) {
    if (isWithheld) this.withheld = { text: '', shown: '' };
  }

  /** Whether the call can still fail over: false once the client may have one of the events. */
  get canMove(): boolean {
    return this.withheld !== undefined;
  }

  begin(status: number, headers: readonly string[]): void {
    this.head = [status, [...headers, ...STREAM_HEADERS]];
    if (!this.canMove) this.writeHead();
  }

  /**
   * Takes events, and returns what to write now: nothing while they are withheld. `text` has them
   * as they arrived, and `shown` as the client is to receive them.
   */
  pass(text: string, shown: string, staysWithProvider: boolean): string {
    const { withheld } = this;
    if (withheld === undefined) {
      this.onText?.(text);
      return shown;
    }
    withheld.text += text;
    withheld.shown += shown;
    if (!staysWithProvider && withheld.text.length <= WITHHELD_BYTES_MAX) return '';
    this.withheld = undefined;
    this.writeHead();
    return this.pass(withheld.text, withheld.shown, true);
  }

  /** Sends a keep-alive if one is due. Call it about once a second, with the time since sending. */
  keepAlive(elapsedMs: number): void {
    const { response, head } = this;
    if (elapsedMs >= WITHHELD_MAX_MS) {
      if (head !== undefined) this.release();
      return;
    }
    // Another provider lacks the stored thread, so the client must resend the whole conversation.
    // Only an error status makes it do so, and no status can follow the headers.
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

  /** Writes the headers, unless an earlier provider's attempt has already written its own. */
  private writeHead(): void {
    if (this.head && !this.response.headersSent) this.response.writeHead(...this.head);
  }
}
