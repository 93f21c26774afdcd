/**
 * A dummy HTTP response that provides a cork for the first upgrade on a thread without connections
 * (see `upgrade-batch.ts`). The thread obtains it by sending itself a request on a temporary
 * loopback port.
 */
import type { HttpResponse, TemplatedApp, us_listen_socket } from 'uWebSockets.js';
import { connect, type Socket } from 'node:net';
import type { Clock } from '#runtime/time/clock.js';
import type { NativeLibrary } from './library.js';

const LOOPBACK = '127.0.0.1';
/** Timeout of `open`, which normally takes 1 ms. Without a spare, uWebSockets.js only warns. */
const OPEN_MAX_MS = 200;

export class SpareResponse {
  private app: TemplatedApp | undefined;
  private client: Socket | undefined;
  private res: HttpResponse | undefined;
  private opening: { readonly ended: Promise<void>; readonly end: () => void } | undefined;
  private isClosed = false;

  constructor(
    private readonly library: NativeLibrary,
    private readonly clock: Clock,
  ) {}

  /** Obtains the spare response. Resolves even on failure. */
  async open(): Promise<void> {
    if (this.isClosed || this.res !== undefined) return;
    this.app ??= this.library.App().get('/*', (res) => this.keep(res));
    if (this.opening === undefined) {
      this.app.listen(LOOPBACK, 0, (listener) => {
        if (listener) this.request(listener);
      });
    }
    await this.opening?.ended;
  }

  /** Runs `work`, inside the spare response's cork if there is one. A spare is used only once. */
  cork(work: () => void): void {
    const { res } = this;
    this.res = undefined;
    if (res === undefined) work();
    else {
      res.cork(work);
      this.client?.destroy();
    }
  }

  /** Releases the spare response and its port. It must be called before the thread exits. */
  close(): void {
    this.isClosed = true;
    this.opening?.end();
    this.client?.destroy();
    this.app?.close();
    this.app = undefined;
  }

  private request(listener: us_listen_socket): void {
    let resolve = (): void => undefined;
    const ended = new Promise<void>((done) => {
      resolve = done;
    });
    const end = (): void => {
      if (this.opening?.ended !== ended) return;
      this.opening = undefined;
      timer.cancel();
      this.library.us_listen_socket_close(listener);
      resolve();
    };
    const timer = this.clock.schedule(end, OPEN_MAX_MS);
    this.opening = { ended, end };
    this.client?.destroy();
    const port = this.library.us_socket_local_port(listener);
    this.client = connect(port, LOOPBACK).on('error', end).unref();
    this.client.write('GET / HTTP/1.1\r\nhost: spare\r\n\r\n');
  }

  private keep(res: HttpResponse): void {
    this.res = res;
    res.onAborted(() => {
      if (this.res === res) this.res = undefined;
    });
    this.opening?.end();
  }
}
