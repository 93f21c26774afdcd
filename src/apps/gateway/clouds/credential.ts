/**
 * The contract between `RenewedCredential` and the sources of short-lived credentials (AWS, Google,
 * Azure and OAuth), and the error for a source that fails.
 */
import type { TokenClient } from './token-client.js';

/** A request as it will be sent, apart from its credential. */
export interface Unsigned {
  readonly method: string;
  readonly host: string;
  /** The path and the query. */
  readonly path: string;
  /** Alternating lowercase names and values. */
  readonly headers: readonly string[];
  readonly body: Buffer | null;
}

export interface Credential {
  /** The secret that the upstream server receives and could echo, so it must be masked. */
  readonly token: string | undefined;
  /** When it expires, on the wall clock. Undefined if the source reports no expiration. */
  readonly expiresAtMs: number | undefined;
  /** Returns the headers that authenticate the request, as alternating names and values. */
  headersFor(request: Unsigned, nowMs: number): readonly string[] | Promise<readonly string[]>;
}

export interface CredentialSource {
  /** What the source supplies, for error messages, such as `AWS credentials`. */
  readonly what: string;
  /** What an operator should check after a failure. */
  readonly hint: string;
  /** Obtains a new credential, bypassing the library's own cache where the library allows it. */
  obtain(client: TokenClient, nowMs: number): Promise<Credential>;
}

/** Builds a credential that sends a bearer token, and `more` header names and values. */
export function bearer(token: unknown, expiresAtMs?: number, ...more: string[]): Credential {
  if (typeof token !== 'string' || !/^[!-~]+$/.test(token)) throw failure('invalid_token_response');
  return { token, expiresAtMs, headersFor: () => ['authorization', `Bearer ${token}`, ...more] };
}

export function failure(code: string): Error {
  return Object.assign(new Error(code), { code });
}

/**
 * A credential could not be obtained. The message is safe to log, unlike a library's, which can
 * quote a key file or a response.
 */
export class CredentialError extends Error {
  readonly code = 'HALO_CREDENTIAL';

  constructor(
    { what }: CredentialSource,
    cause: unknown,
    readonly hint: string,
  ) {
    super(`Cannot obtain ${what} (${reasonOf(cause)}).`);
    this.name = 'CredentialError';
  }
}

function reasonOf(error: unknown): string {
  const { name, code, message = '' } = (error ?? {}) as NodeJS.ErrnoException;
  const known = /\b(AADSTS\d{4,8}|invalid_(grant|client|scope)|E(NOENT|ACCES|CONNREFUSED))\b/;
  const reasons = [known.exec(message)?.[0], code, name === 'Error' ? undefined : name];
  return String(reasons.find((one) => /^[\w.]{1,48}$/.test(String(one ?? ''))) ?? 'none found');
}
