/** When a credential is obtained, renewed and discarded, with an injected clock. */
import { setImmediate as turn } from 'node:timers/promises';
import t from 'tap';
import { bearer, type Credential } from '#apps/gateway/clouds/credential.js';
import { RenewedCredential } from '#apps/gateway/clouds/renewed-credential.js';
import { TokenClient } from '#apps/gateway/clouds/token-client.js';
import { KeyMask } from '#apps/gateway/http/key-mask.js';
import { systemClock } from '#runtime/time/clock.js';

const MINUTE = 60_000;
const REQUEST = { method: 'POST', host: 'example', path: '/', headers: [], body: null };

class Bench {
  nowMs = 0;
  readonly mask = new KeyMask();
  readonly requests: { resolve(one: Credential): void; reject(error: Error): void }[] = [];
  timeOut = (): void => undefined;
  private readonly renewed = new RenewedCredential(
    {
      what: 'a token',
      hint: '',
      obtain: () => new Promise((resolve, reject) => this.requests.push({ resolve, reject })),
    },
    new TokenClient(undefined, systemClock),
    this.mask,
    {
      ...systemClock,
      wallMs: () => this.nowMs,
      monotonicMs: () => this.nowMs,
      schedule: (callback) => {
        this.timeOut = callback;
        return { cancel: () => undefined };
      },
    },
  );

  /** Resolves with the token that was sent, or with the error. */
  async call(status = 200): Promise<string> {
    try {
      const [headers, handlers] = await this.renewed.authorize(REQUEST, {
        onHeaders: () => true,
        onData: () => true,
        onComplete: () => {},
        onError: () => {},
      });
      handlers.onHeaders(status, [], () => undefined);
      return headers[1]!.replace('Bearer ', '');
    } catch (error) {
      return `${(error as NodeJS.ErrnoException).code}: ${(error as Error).message}`;
    }
  }

  /** A call whose token request gets this result. */
  async callWith(result: string | Error, status?: number): Promise<string> {
    const calling = this.call(status);
    const request = this.requests.at(-1)!;
    if (result instanceof Error) request.reject(result);
    else request.resolve(bearer(result, this.nowMs + 60 * MINUTE));
    await turn();
    return calling;
  }
}

t.test('a token is renewed ahead of its expiry, while calls use the old one', async (t) => {
  const bench = new Bench();
  await bench.callWith('first-token');
  bench.nowMs = 55 * MINUTE;
  t.strictSame([await bench.call(), bench.requests.length], ['first-token', 1]);
  bench.nowMs = 57 * MINUTE;
  t.strictSame([await bench.call(), await bench.call()], ['first-token', 'first-token']);
  t.equal(bench.requests.length, 2);
  await bench.callWith('other-token');
  t.equal(await bench.call(), 'other-token');
  t.equal(bench.mask.text('first-token other-token'), '*********** ***********');
});

t.test('a failing token service stops calls only when the token has expired', async (t) => {
  const bench = new Bench();
  const error = Object.assign(new Error('quotes a secret'), { code: 'ECONNRESET' });
  await bench.callWith('first');
  bench.nowMs = 57 * MINUTE;
  t.equal(await bench.callWith(error), 'first');
  bench.nowMs = 60 * MINUTE - 1_000;
  const failed = 'HALO_CREDENTIAL: Cannot obtain a token (ECONNRESET).';
  t.strictSame([await bench.callWith(error), await bench.call()], [failed, failed]);
  t.equal(bench.requests.length, 3, 'it pauses after a failure');
  bench.nowMs += 2_000;
  t.equal(await bench.callWith('second'), 'second');
});

t.test('a token request that hangs times out', async (t) => {
  const bench = new Bench();
  const calling = bench.call();
  bench.timeOut();
  t.equal(await calling, 'HALO_CREDENTIAL: Cannot obtain a token (timeout).');
});

t.test('a rejection renews the token, but repeated ones do not flood the service', async (t) => {
  const bench = new Bench();
  await bench.callWith('first', 401);
  t.equal(await bench.callWith('second', 403), 'second');
  t.strictSame([await bench.call(403), bench.requests.length], ['second', 2]);
  bench.nowMs += 2_000;
  t.equal(await bench.callWith(new Error('down')), 'second', 'it may serve other models');
  t.equal(bench.requests.length, 3);
});
