import { problems } from '#runtime/problem.js';

export const idempotencyProblems = problems({
  idempotency_mismatch: {
    status: 422,
    title: 'Idempotency-Key reused with a different body',
    detail: 'This Idempotency-Key was already used with a different request body.',
    meaning: 'A key identifies one request for 24 hours. Nothing was changed.',
    usualCause: 'The client generates one key and reuses it for different requests.',
  },
  idempotency_in_progress: {
    status: 409,
    title: 'The same request is in progress',
    detail: 'The first request with this key is still in progress.',
    retryAfterSeconds: 1,
    meaning: 'Another request with this `Idempotency-Key` has not completed yet.',
    usualCause: 'The client retried while the first attempt was still running.',
  },
  object_changed: {
    status: 409,
    title: 'Another request has changed this meanwhile',
    detail:
      'Nothing was changed. Check the current state, and repeat the request if it still applies.',
    meaning:
      'The write would give access or replace a secret, and `seen` is not the current version.',
    usualCause: 'A hung replica applied an abandoned request, or two administrators acted at once.',
  },
  late_request: {
    status: 503,
    title: 'The request may have waited too long',
    detail: 'The request was delayed, so it could undo a later one. Send it again.',
    retryAfterSeconds: 1,
    meaning:
      'The write would give access or replace a secret, and has no `seen`. Its client has ' +
      'disconnected, or the replica has just stood still for about three seconds or more. The ' +
      'removals in a SCIM request or in a change of an API key were applied, and nothing else.',
    usualCause: 'A process or a machine that was suspended and resumed.',
  },
  replay_superseded: {
    status: 409,
    title: 'The result of this request has been replaced',
    detail:
      'The result of this request has since been used or replaced and cannot be returned again.',
    meaning:
      'The request was already processed, and the secret it returned was later replaced or ' +
      'revoked, so it is not returned again.',
    usualCause: 'A very late retry, or an attempt that arrived after one with a higher number.',
  },
});
