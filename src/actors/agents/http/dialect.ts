/** The wire format of the OAuth endpoints: forms and error responses (RFC 6749 §3.2, §5.2). */

import type { Dialect } from '#http/routes/dialect.js';
import { deviceProblems } from '../../devices/problems.js';
import { agentProblems } from '../problems.js';

/** The OAuth error for a Halos error code. Other codes are mapped by their status. */
const BY_CODE: Readonly<Record<string, string>> = {
  [agentProblems.grant_type_unsupported.code]: 'unsupported_grant_type',
  [agentProblems.response_type_unsupported.code]: 'unsupported_response_type',
  [agentProblems.invalid_scope.code]: 'invalid_scope',
  [agentProblems.invalid_target.code]: 'invalid_target',
};
/**
 * The errors of a coding agent's sign-in (RFC 8628 §3.5). After `invalid_grant`, the agent deletes
 * its refresh token.
 */
const OF_SIGN_INS: Readonly<Record<string, { readonly status: number; readonly error: string }>> = {
  [deviceProblems.sign_in_pending.code]: { status: 400, error: 'authorization_pending' },
  [deviceProblems.sign_in_denied.code]: { status: 400, error: 'access_denied' },
  [deviceProblems.device_limit_reached.code]: { status: 400, error: 'access_denied' },
  [deviceProblems.sign_in_request_unknown.code]: { status: 400, error: 'expired_token' },
  [deviceProblems.device_unknown.code]: { status: 401, error: 'invalid_grant' },
  [deviceProblems.device_revoked.code]: { status: 401, error: 'invalid_grant' },
};
const BY_STATUS: Readonly<Record<number, string>> = {
  401: 'invalid_client',
  429: 'temporarily_unavailable',
  500: 'server_error',
  503: 'temporarily_unavailable',
};
/** The form fields that RFC 8693 §2.1 allows more than once. */
const REPEATABLE = ['audience=', 'resource='];

/** Normalizes a form: drops empty fields, and joins a repeated one into a space-separated list. */
function formOf(sent: string): string {
  const pairs = sent.split('&').filter((pair) => /^[^=]*=./s.test(pair));
  const merged = REPEATABLE.flatMap((start) => {
    const values = pairs.filter((pair) => pair.startsWith(start));
    return values.length === 0
      ? []
      : start + values.map((one) => one.slice(start.length)).join('+');
  });
  const others = pairs.filter((pair) => !REPEATABLE.some((start) => pair.startsWith(start)));
  return [...others, ...merged].join('&');
}

export const oauthDialect: Dialect = {
  mediaType: 'application/json',
  formOf,
  problem: ({ code, status, title, detail = title, requestId }) => ({
    status: OF_SIGN_INS[code]?.status ?? (status === 422 ? 400 : status),
    body: {
      error: OF_SIGN_INS[code]?.error ?? BY_CODE[code] ?? BY_STATUS[status] ?? 'invalid_request',
      error_description: detail.replace(/[^ !#-[\]-~]/g, '?'),
      code,
      requestId,
    },
  }),
};
