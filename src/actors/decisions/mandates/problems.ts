import { problems } from '#runtime/problem.js';

export const mandateProblems = problems({
  mandate_invalid: {
    status: 422,
    title: 'Invalid mandate',
    meaning:
      'The mandate’s signature, type, audience or terms are invalid, it was signed more than ' +
      'five minutes ago, or its signer or agent is blocked. `detail` specifies which.',
    usualCause: 'The key is not in `mandates.yaml`, or the signer’s clock is wrong.',
  },
  mandate_conflict: {
    status: 409,
    title: 'Mandate ID already in use',
    detail: 'A mandate with different terms has this jti.',
    meaning: 'A mandate with different terms has this `jti`. Nothing was changed.',
    usualCause: 'A script that signs with a fixed `jti`.',
  },
  mandate_unknown: {
    status: 404,
    title: 'Mandate not found',
    meaning: 'No mandate has this ID, or it expired more than 90 days ago.',
    usualCause: 'The ID was truncated when it was copied.',
  },
  mandate_not_own: {
    status: 403,
    title: 'Mandate belongs to another signer',
    detail: 'Only an approver or the signer may register or revoke a mandate.',
    meaning: 'The caller is neither an approver, nor the signer or one of the signer’s devices.',
    usualCause: 'The device belongs to a different user than the key.',
  },
  mandate_signer_unknown: {
    status: 404,
    title: 'Signing key not found',
    detail: 'The active mandates.yaml does not list this key.',
    meaning: 'The active `mandates.yaml` does not list this public key.',
    usualCause: 'The policy directory with the new key has not been deployed yet.',
  },
});
