/** The CLI's HTTP client and its errors. */

import { isRecord } from '../runtime/is-record.js';
import { systemRandom, uuidV7 } from '../runtime/random.js';
import { firstToken } from '../runtime/text/secret-lines.js';
import { systemClock } from '../runtime/time/clock.js';
import { connectionAdvice, problemAdvice } from './advice.js';
import { readText, whyUnreadable } from './private-file.js';

/** A server that answered with a problem (RFC 9457), or did not answer. */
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

/** How to reach a server. */
export interface ApiOptions {
  readonly url: string;
  readonly tokenFile: string;
  /** The variable of the environment that names it, if one does. */
  readonly tokenVariable?: string;
  /** The option that names it, unless that is `--token-file`. */
  readonly tokenOption?: string;
  /** See `unusedProxy`: said where there is no answer. */
  readonly unusedProxy?: string;
}

/** A person waits; anything longer than a server's own deadlines is a lost answer. */
const ANSWER_TIMEOUT_MS = 15_000;

/** What a request has beside method and path. */
interface Extra {
  readonly body?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** One server and the token for it. */
export class Api {
  private constructor(
    /** Without a slash at its end. */
    readonly url: string,
    readonly token: string,
    /** Where the token was read from, for messages. */
    readonly tokenFile: string,
    private readonly unusedProxy: string,
    /** What names another token, for messages. */
    readonly tokenOption: string,
  ) {}

  /** Reads the token; throws `ApiError` when there is none to read. */
  static async open(options: ApiOptions): Promise<Api> {
    const { url, tokenFile, tokenVariable, unusedProxy = '' } = options;
    const { tokenOption = '--token-file' } = options;
    let token: string;
    try {
      token = firstToken(await readText(tokenFile));
    } catch (error) {
      const by = tokenVariable === undefined ? '' : `, set by ${tokenVariable}`;
      throw new ApiError(
        `cannot read the token in ${tokenFile} (${whyUnreadable(error)})${by}: specify another ` +
          `file with ${tokenOption}`,
      );
    }
    // What cannot stand in a header is not a token; fetch would say so in words about characters.
    if (!/^[\x21-\x7e]+$/.test(token)) throw new ApiError(`${tokenFile} contains no token`);
    return new Api(url.replace(/\/+$/, ''), token, tokenFile, unusedProxy, tokenOption);
  }

  /** A client for routes that need no credential. */
  static anonymous(url: string): Api {
    return new Api(url.replace(/\/+$/, ''), '', '', '', '');
  }

  /** Reads the token file again, for commands that outlive a credential rotation. */
  reopened(): Promise<Api> {
    const { url, tokenFile, unusedProxy, tokenOption } = this;
    return Api.open({ url, tokenFile, unusedProxy, tokenOption });
  }

  /** Calls an OAuth endpoint. Throws `ApiError`. */
  postForm(path: string, form: URLSearchParams): Promise<unknown> {
    const headers = { 'content-type': 'application/x-www-form-urlencoded' };
    return this.call('POST', path, { body: form.toString(), headers });
  }

  /** Reads; returns the parsed answer. Throws `ApiError`. */
  get(path: string): Promise<unknown> {
    return this.call('GET', path, {});
  }

  /** Changes something, under an `Idempotency-Key` of its own. Throws `ApiError`. */
  post(path: string, body: Readonly<Record<string, unknown>>): Promise<unknown> {
    return this.change('POST', path, body);
  }

  /** As `post`. */
  put(path: string, body: Readonly<Record<string, unknown>>): Promise<unknown> {
    return this.change('PUT', path, body);
  }

  /** As `post`, without a body. */
  delete(path: string): Promise<unknown> {
    return this.change('DELETE', path);
  }

  /** Reads what may be too long to hold: piece by piece. Throws `ApiError`, also on the way. */
  async *stream(path: string): AsyncGenerator<Buffer> {
    const answer = await this.fetched('GET', path, {}, async (response) => {
      if (!response.ok) readAnswer(response, await response.text(), this);
      return response;
    });
    try {
      for await (const piece of answer.body ?? []) yield Buffer.from(piece as Uint8Array);
    } catch (error) {
      const reason = reasonOf(error);
      throw new ApiError(`the response from ${this.url} was truncated: ${reason}`, {
        retryable: true,
      });
    }
  }

  private change(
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

  private call(method: string, path: string, extra: Extra): Promise<unknown> {
    return this.fetched(method, path, extra, async (answer) =>
      readAnswer(answer, await answer.text(), this),
    );
  }

  /** What `read` makes of the answer, as long as that comes in time. */
  private async fetched<T>(
    method: string,
    path: string,
    extra: Extra,
    read: (answer: Response) => Promise<T>,
  ): Promise<T> {
    const abort = new AbortController();
    const timer = systemClock.schedule(() => abort.abort(), ANSWER_TIMEOUT_MS);
    try {
      const answer = await fetch(this.url + path, {
        method,
        redirect: 'error',
        signal: abort.signal,
        headers: { ...extra.headers, ...(this.token && { authorization: `Bearer ${this.token}` }) },
        ...(extra.body === undefined ? {} : { body: extra.body }),
      });
      return await read(answer);
    } catch (error) {
      if (error instanceof ApiError) throw error;
      const reason = reasonOf(error);
      const proxy = this.unusedProxy === '' ? '' : `; ${this.unusedProxy}`;
      const why = `${reason}${connectionAdvice(reason)}${proxy}`;
      throw new ApiError(`no response from ${this.url}: ${why}`);
    } finally {
      timer.cancel();
    }
  }
}

/** The value of an answer, or its problem as an `ApiError`. */
function readAnswer(answer: Response, text: string, from: Api): unknown {
  const value = parseJson(text);
  if (answer.ok) {
    if (value === undefined) throw notHalos(from, 'a non-JSON response');
    return value;
  }
  const problem = isRecord(value) ? value : {};
  const title = textOf(problem['title'] ?? problem['error_description']);
  if (title === undefined) throw notHalos(from, `status ${answer.status}`);
  const code = textOf(problem['code']);
  const more = problemAdvice(code, from) ?? textOf(problem['detail']);
  const requestId = textOf(problem['requestId']);
  throw new ApiError(more === undefined || more === title ? title : `${title}: ${more}`, {
    status: answer.status,
    retryable: problem['retryable'] === true,
    ...(code === undefined ? {} : { code }),
    ...(requestId === undefined ? {} : { requestId }),
  });
}

/** Something answered that does not speak as the API does: mostly the address is another's. */
function notHalos({ url }: Api, what: string): ApiError {
  return new ApiError(`${what} from ${url}: is this a Halos server? Specify another with --url`);
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return undefined;
  }
}

/** A field that should be text, or undefined. */
export function textOf(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined;
}

/** Why a connection failed, as the system calls it; the library's own message says less. */
function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return 'unknown';
  if (error.name === 'AbortError') return `timed out after ${ANSWER_TIMEOUT_MS / 1000} s`;
  const { cause } = error;
  if (cause instanceof Error) return 'code' in cause ? String(cause.code) : cause.message;
  return error.message;
}
