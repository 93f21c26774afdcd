import { OutboundError } from '#http/outbound/outbound-error.js';
import { isRecord, parseJson } from '#runtime/json.js';
import { systemRandom, uuidV7 } from '#runtime/random.js';
import { firstToken } from '#runtime/text/secret-lines.js';
import { systemClock } from '#runtime/time/clock.js';
import { readText, whyUnreadable } from '../files/private-file.js';
import { connectionAdvice, problemAdvice } from './advice.js';
import { ApiError, outageOfConnection, outageOfResponse } from './api-error.js';
import { type RetryOptions, withRetries } from './retry.js';
import { outboundTo } from './server-route.js';

export { ApiError };

export interface ApiOptions {
  readonly url: string;
  readonly tokenFile: string;
  /** Used instead of the file’s first token. */
  readonly token?: string | undefined;
  /** The environment variable that set `tokenFile`, if any. */
  readonly tokenVariable?: string;
  /** The option that sets `tokenFile`. Default: `--token-file`. */
  readonly tokenOption?: string;
  /** A hint about an ignored proxy variable, appended to connection errors. */
  readonly ignoredProxyNote?: string;
}

interface TimeLimits {
  /** How long one attempt waits for its response. */
  readonly responseMs: number;
  /** How long after its first attempt a request can still be repeated. */
  readonly retriesMs: number;
}

/**
 * The wait for a response is longer than the server's own deadlines, so the response must be lost
 * by then. A request that a frozen replica has swallowed still gets a second attempt.
 */
const DEFAULT_LIMITS: TimeLimits = { responseMs: 15_000, retriesMs: 20_000 };

type Body = Readonly<Record<string, unknown>>;

interface ApiRequest {
  readonly method: string;
  readonly path: string;
  readonly effect: RetryOptions['effect'];
  readonly body?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/**
 * A command's client of the HTTP API. Its methods reject with `ApiError`. They repeat a request
 * that an unready replica has failed, as far as that is safe (`retry.ts`). Each write has a new
 * `Idempotency-Key`, which its repetitions share.
 */
export class Api {
  private constructor(
    /** Without a trailing slash. */
    readonly url: string,
    readonly token: string,
    /** Where the token was read from, for messages. */
    readonly tokenFile: string,
    private readonly ignoredProxyNote: string,
    /** The option that selects another token file, for messages. */
    readonly tokenOption: string,
    private readonly limits = DEFAULT_LIMITS,
  ) {}

  static async open(options: ApiOptions): Promise<Api> {
    const { url, tokenFile, tokenVariable, ignoredProxyNote = '' } = options;
    const { tokenOption = '--token-file' } = options;
    let token: string;
    try {
      token = options.token ?? firstToken(await readText(tokenFile));
    } catch (error) {
      const by = tokenVariable === undefined ? '' : `, set by ${tokenVariable}`;
      throw new ApiError(
        `cannot read the token in ${tokenFile} (${whyUnreadable(error)})${by}: specify another ` +
          `file with ${tokenOption}`,
      );
    }
    // Checked here because `fetch` reports an invalid header value with a confusing message.
    if (!/^[\x21-\x7e]+$/.test(token)) throw new ApiError(`${tokenFile} contains no token`);
    return new Api(url.replace(/\/+$/, ''), token, tokenFile, ignoredProxyNote, tokenOption);
  }

  static anonymous(url: string): Api {
    return new Api(url.replace(/\/+$/, ''), '', '', '', '');
  }

  /** Reads the token file again, for commands that outlive a credential rotation. */
  reopened(): Promise<Api> {
    const { url, tokenFile, ignoredProxyNote, tokenOption } = this;
    return Api.open({ url, tokenFile, ignoredProxyNote, tokenOption });
  }

  /** The same client with a shorter timeout, for a caller that has a deadline of its own. */
  limitedTo(ms: number): Api {
    const { url, token, tokenFile, ignoredProxyNote, tokenOption } = this;
    const limits = { responseMs: ms, retriesMs: ms };
    return new Api(url, token, tokenFile, ignoredProxyNote, tokenOption, limits);
  }

  postForm(path: string, form: URLSearchParams): Promise<unknown> {
    const headers = { 'content-type': 'application/x-www-form-urlencoded' };
    return this.call({ method: 'POST', path, effect: 'write', body: form.toString(), headers });
  }

  get(path: string): Promise<unknown> {
    return this.call({ method: 'GET', path, effect: 'read' });
  }

  /** The request is repeated only if the server is known not to have applied it. */
  post(path: string, body: Body): Promise<unknown> {
    return this.mutate('POST', path, 'write', body);
  }

  /** For a route that honors the `Idempotency-Key`, so that a lost response is requested again. */
  postIdempotent(path: string, body: Body): Promise<unknown> {
    return this.mutate('POST', path, 'idempotent write', body);
  }

  put(path: string, body: Body): Promise<unknown> {
    return this.mutate('PUT', path, 'idempotent write', body);
  }

  delete(path: string): Promise<unknown> {
    return this.mutate('DELETE', path, 'idempotent write');
  }

  /** Yields a large response in chunks. Throws `ApiError`, also partway through. */
  async *stream(path: string): AsyncGenerator<Buffer> {
    const response = await this.send({ method: 'GET', path, effect: 'read' }, async (response) => {
      if (!response.ok) parseResponse(response, await response.text(), this);
      return response;
    });
    try {
      for await (const chunk of response.body ?? []) yield Buffer.from(chunk as Uint8Array);
    } catch (error) {
      const reason = reasonOf(error);
      throw new ApiError(`the response from ${this.url} was truncated: ${reason}`, {
        retryable: true,
      });
    }
  }

  private mutate(
    method: string,
    path: string,
    effect: ApiRequest['effect'],
    body?: Body,
  ): Promise<unknown> {
    const key = { 'idempotency-key': uuidV7(systemRandom, systemClock.wallMs()) };
    if (body === undefined) return this.call({ method, path, effect, headers: key });
    const headers = { ...key, 'content-type': 'application/json' };
    return this.call({ method, path, effect, headers, body: JSON.stringify(body) });
  }

  private call(request: ApiRequest): Promise<unknown> {
    return this.send(request, async (response) =>
      parseResponse(response, await response.text(), this),
    );
  }

  private send<T>(request: ApiRequest, read: (response: Response) => Promise<T>): Promise<T> {
    // Each repetition closes its connection, so that no pooled one leads back to the same replica.
    const repetition = { ...request, headers: { ...request.headers, connection: 'close' } };
    return withRetries((isRepetition) => this.sendOnce(isRepetition ? repetition : request, read), {
      effect: request.effect,
      withinMs: this.limits.retriesMs,
      clock: systemClock,
    });
  }

  /** The timeout covers both the request and `read`. */
  private async sendOnce<T>(
    { method, path, headers, body }: ApiRequest,
    read: (response: Response) => Promise<T>,
  ): Promise<T> {
    const outbound = await outboundTo(this.url);
    const send = outbound ? (await import('#http/outbound/fetch.js')).fetchWith(outbound) : fetch;
    const { responseMs } = this.limits;
    const abort = new AbortController();
    const timer = systemClock.schedule(() => abort.abort(), responseMs);
    try {
      const options = {
        method,
        redirect: 'error',
        signal: abort.signal,
        headers: { ...headers, ...(this.token && { authorization: `Bearer ${this.token}` }) },
        ...(body === undefined ? {} : { body }),
      } as const;
      return await read(await send(this.url + path, options));
    } catch (error) {
      if (error instanceof ApiError) throw error;
      const reason = abort.signal.aborted
        ? `timed out after ${responseMs / 1000} s`
        : reasonOf(error);
      const isUnused = this.ignoredProxyNote !== '' && outbound === undefined;
      const proxy = isUnused ? `; ${this.ignoredProxyNote} unless HALO_OUTBOUND_PROXY is set` : '';
      const why = `${reason}${connectionAdvice(reason)}${proxy}`;
      throw new ApiError(`no response from ${this.url}: ${why}`, {
        outage: outageOfConnection(reason),
      });
    } finally {
      timer.cancel();
    }
  }
}

function parseResponse(response: Response, text: string, from: Api): unknown {
  const value = parseJson(text);
  if (response.ok) {
    if (value !== undefined) return value;
    // A proxy can end a response early without an error. A web page does not begin like JSON.
    if (!text.startsWith('{')) throw notHalos(from, 'a non-JSON response');
    throw new ApiError(`the response from ${from.url} was truncated`, { outage: 'in doubt' });
  }
  const problem = isRecord(value) ? value : {};
  const title = textOf(problem['title'] ?? problem['error_description']);
  const outage = outageOfResponse(response.status, problem);
  if (title === undefined) {
    const status = `status ${response.status}`;
    if (outage === undefined) throw notHalos(from, status);
    throw new ApiError(`${status} from ${from.url}: its proxy reaches no Halos server`, { outage });
  }
  const code = textOf(problem['code']);
  const more = problemAdvice(code, textOf(problem['detail']), from);
  const requestId = textOf(problem['requestId']);
  throw new ApiError(more === undefined || more === title ? title : `${title}: ${more}`, {
    status: response.status,
    retryable: problem['retryable'] === true,
    outage,
    ...(code === undefined ? {} : { code }),
    ...(requestId === undefined ? {} : { requestId }),
  });
}

/** For a response that is not in the API's format, which usually means a wrong URL. */
export function notHalos({ url }: Api, what: string): ApiError {
  return new ApiError(`${what} from ${url}: is this a Halos server? Specify another with --url`);
}

export function textOf(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined;
}

/** Prefers the system error code, because the message of `fetch` is generic. */
function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return 'unknown';
  if (error instanceof OutboundError) return error.message;
  const { cause } = error;
  if (cause instanceof Error) return 'code' in cause ? String(cause.code) : cause.message;
  return error.message;
}
