import { OutboundError } from '#http/outbound/outbound-error.js';
import { isRecord, parseJson } from '#runtime/json.js';
import { systemRandom, uuidV7 } from '#runtime/random.js';
import { firstToken } from '#runtime/text/secret-lines.js';
import { systemClock } from '#runtime/time/clock.js';
import { readText, whyUnreadable } from '../files/private-file.js';
import { connectionAdvice, problemAdvice } from './advice.js';
import { outboundTo } from './server-route.js';

/** A problem (RFC 9457), a missing or malformed response, or an unusable token file. */
export class ApiError extends Error {
  constructor(
    message: string,
    readonly problem: {
      readonly status?: number;
      readonly code?: string;
      readonly requestId?: string;
      readonly retryable?: boolean;
    } = {},
  ) {
    super(message);
    this.name = 'ApiError';
  }
}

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
  readonly unusedProxy?: string;
}

/** Longer than the server's own deadlines, so the response must be lost by then. */
const RESPONSE_TIMEOUT_MS = 15_000;

interface RequestParts {
  readonly body?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

export class Api {
  private constructor(
    /** Without a trailing slash. */
    readonly url: string,
    readonly token: string,
    /** Where the token was read from, for messages. */
    readonly tokenFile: string,
    private readonly unusedProxy: string,
    /** The option that selects another token file, for messages. */
    readonly tokenOption: string,
  ) {}

  static async open(options: ApiOptions): Promise<Api> {
    const { url, tokenFile, tokenVariable, unusedProxy = '' } = options;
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
    return new Api(url.replace(/\/+$/, ''), token, tokenFile, unusedProxy, tokenOption);
  }

  static anonymous(url: string): Api {
    return new Api(url.replace(/\/+$/, ''), '', '', '', '');
  }

  /** Reads the token file again, for commands that outlive a credential rotation. */
  reopened(): Promise<Api> {
    const { url, tokenFile, unusedProxy, tokenOption } = this;
    return Api.open({ url, tokenFile, unusedProxy, tokenOption });
  }

  postForm(path: string, form: URLSearchParams): Promise<unknown> {
    const headers = { 'content-type': 'application/x-www-form-urlencoded' };
    return this.call('POST', path, { body: form.toString(), headers });
  }

  get(path: string): Promise<unknown> {
    return this.call('GET', path, {});
  }

  /** Like `put` and `delete`, sends a new `Idempotency-Key`. Throws `ApiError`. */
  post(path: string, body: Readonly<Record<string, unknown>>): Promise<unknown> {
    return this.mutate('POST', path, body);
  }

  put(path: string, body: Readonly<Record<string, unknown>>): Promise<unknown> {
    return this.mutate('PUT', path, body);
  }

  delete(path: string): Promise<unknown> {
    return this.mutate('DELETE', path);
  }

  /** Yields a large response in chunks. Throws `ApiError`, also partway through. */
  async *stream(path: string): AsyncGenerator<Buffer> {
    const response = await this.request('GET', path, {}, async (response) => {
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
    body?: Readonly<Record<string, unknown>>,
  ): Promise<unknown> {
    const key = { 'idempotency-key': uuidV7(systemRandom, systemClock.wallMs()) };
    if (body === undefined) return this.call(method, path, { headers: key });
    return this.call(method, path, {
      body: JSON.stringify(body),
      headers: { ...key, 'content-type': 'application/json' },
    });
  }

  private call(method: string, path: string, extra: RequestParts): Promise<unknown> {
    return this.request(method, path, extra, async (response) =>
      parseResponse(response, await response.text(), this),
    );
  }

  /** The timeout covers both the request and `read`. */
  private async request<T>(
    method: string,
    path: string,
    extra: RequestParts,
    read: (response: Response) => Promise<T>,
  ): Promise<T> {
    const outbound = await outboundTo(this.url);
    const send = outbound ? (await import('#http/outbound/fetch.js')).fetchWith(outbound) : fetch;
    const abort = new AbortController();
    const timer = systemClock.schedule(() => abort.abort(), RESPONSE_TIMEOUT_MS);
    try {
      const options = {
        method,
        redirect: 'error',
        signal: abort.signal,
        headers: { ...extra.headers, ...(this.token && { authorization: `Bearer ${this.token}` }) },
        ...(extra.body === undefined ? {} : { body: extra.body }),
      } as const;
      return await read(await send(this.url + path, options));
    } catch (error) {
      if (error instanceof ApiError) throw error;
      const reason = reasonOf(error);
      const isUnused = this.unusedProxy !== '' && outbound === undefined;
      const proxy = isUnused ? `; ${this.unusedProxy} unless HALO_OUTBOUND_PROXY is set` : '';
      const why = `${reason}${connectionAdvice(reason)}${proxy}`;
      throw new ApiError(`no response from ${this.url}: ${why}`);
    } finally {
      timer.cancel();
    }
  }
}

function parseResponse(response: Response, text: string, from: Api): unknown {
  const value = parseJson(text);
  if (response.ok) {
    if (value === undefined) throw notHalos(from, 'a non-JSON response');
    return value;
  }
  const problem = isRecord(value) ? value : {};
  const title = textOf(problem['title'] ?? problem['error_description']);
  if (title === undefined) throw notHalos(from, `status ${response.status}`);
  const code = textOf(problem['code']);
  const more = problemAdvice(code, textOf(problem['detail']), from);
  const requestId = textOf(problem['requestId']);
  throw new ApiError(more === undefined || more === title ? title : `${title}: ${more}`, {
    status: response.status,
    retryable: problem['retryable'] === true,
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
  if (error.name === 'AbortError') return `timed out after ${RESPONSE_TIMEOUT_MS / 1000} s`;
  const { cause } = error;
  if (cause instanceof Error) return 'code' in cause ? String(cause.code) : cause.message;
  return error.message;
}
