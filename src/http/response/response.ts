/** A response as data, which either front end can send. */

/** Headers by name. An array is written as repeated headers, as `Set-Cookie` requires. */
export type ResponseHeaders = Readonly<Record<string, string | readonly string[]>>;

/** The native library allows CR and LF in values, which would permit header injection. */
const HEADER_VALUE = /^[\t -~]*$/;

export const REQUEST_ID_HEADER = 'x-request-id';

/** The status and headers. The front end adds the request ID, the date and the framing. */
export class ResponseHead {
  /** Names and values alternate. */
  readonly fields: readonly string[];
  /** Where a front end may keep its encoding of a head that is sent many times. */
  encoded: string | undefined;

  /** Throws if a value is not ASCII or contains a line break. */
  constructor(
    readonly status: number,
    ...groups: readonly ResponseHeaders[]
  ) {
    const fields: string[] = [];
    for (const headers of groups) {
      for (const name in headers) {
        const value = headers[name] ?? '';
        if (typeof value === 'string') fields.push(name, checked(value));
        else for (const one of value) fields.push(name, checked(one));
      }
    }
    this.fields = fields;
  }

  /** Whether the status forbids a body, and with it a `content-length` (RFC 9110 §8.6). */
  get forbidsBody(): boolean {
    return this.status === 204 || this.status === 304;
  }
}

export interface CompleteResponse {
  readonly head: ResponseHead;
  /** The body, or '' for none. It is undefined only if a HEAD response's length is unknown. */
  readonly body: string | Buffer | undefined;
}

/** The value of `content-length`, or undefined if the response has none. */
export function lengthOf({ head, body }: CompleteResponse): number | undefined {
  return head.forbidsBody || body === undefined ? undefined : Buffer.byteLength(body);
}

function checked(value: string): string {
  if (!HEADER_VALUE.test(value)) throw new Error('a header value is not visible ASCII');
  return value;
}
