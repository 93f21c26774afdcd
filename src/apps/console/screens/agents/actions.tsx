import type { ResponseOf } from '#client/api/operations.js';
import { api } from '../../api/client.js';
import { type Action, type Field, REASON } from '../../components/action.js';
import { Notice } from '../../components/layout.js';

const TOKEN_ID: Field = { name: 'jti', label: 'Token ID', hint: 'Begins with agt_.' };

/** Returns the action that revokes an agent token. Without `id`, its dialog asks for one. */
export function revokeToken(id?: string): Action<ResponseOf<'PUT /api/v1/revocations/{jti}'>> {
  return {
    title: 'Revoke an agent token',
    verb: 'Revoke token',
    isDestructive: true,
    ...(id !== undefined && { target: [id, 'Agent token'] }),
    effect: 'The token and every token derived from it stop working. This cannot be undone.',
    fields: id === undefined ? [TOKEN_ID, REASON] : [REASON],
    request: ({ jti = id ?? '', reason = '' }) =>
      api('PUT /api/v1/revocations/{jti}', { path: { jti }, body: { reason } }),
    done: 'Revoked the token',
    headline: ({ unmatched }, message) =>
      unmatched === undefined ? (
        <Notice tone="ok" title={message} />
      ) : (
        <Notice tone="warning" title="Halos does not know this token">
          {unmatched} The revocation is stored, but probably stops nothing. Check the ID with
          Explain token.
        </Notice>
      ),
  };
}
