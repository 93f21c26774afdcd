/** Why an outbound request got no response. */

/** The host name has no address. */
export const HOST_NOT_FOUND = 'ENOTFOUND';
/** The request's address rule allows none of the host's addresses. */
export const ADDRESS_REJECTED = 'ADDRESS_REJECTED';
/** The address rule needs an address that only the proxy knows. */
export const ADDRESS_UNKNOWN = 'ADDRESS_UNKNOWN';
/** The caller's signal aborted the request, at any step except waiting for a proxy. */
export const ABORTED = 'ABORT_ERR';
const ABORTED_MESSAGE = 'timeout';

/** OpenSSL's codes for a certificate whose issuer is not trusted. */
const UNTRUSTED = /SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY)|CERT_(UNTRUSTED|SIGNATURE_FAILURE)/;

/**
 * A failed outbound request. The message is a phrase for parentheses, and contains no credential,
 * path or query. The code is one of those above, a system or TLS code, or starts with `PROXY_`.
 */
export class OutboundError extends Error {
  override readonly name = 'OutboundError';

  constructor(
    readonly code: string,
    message = code === ABORTED ? ABORTED_MESSAGE : code,
  ) {
    super(message);
  }

  get isFromProxy(): boolean {
    return this.code.startsWith('PROXY_');
  }
}

export function codeOf(error: unknown): string {
  const code = (error as { code?: unknown } | undefined)?.code;
  return typeof code === 'string' ? code : 'ERROR';
}

/** A phrase for any error of a request or of its response's body. */
export function reasonOf(error: unknown): string {
  return error instanceof OutboundError ? error.message : codeOf(error);
}

/** Whether `signal` ended the request, and the error has no details that the caller lacks. */
export function isStalled(error: unknown, signal: AbortSignal): boolean {
  return signal.aborted && (!(error instanceof OutboundError) || error.message === ABORTED_MESSAGE);
}

export function isUntrusted(code: string): boolean {
  return UNTRUSTED.test(code);
}
