/** The error codes for binding a user name to an identity at the provider, and for relinking it. */

import { problems } from '#runtime/problem.js';

export const bindingProblems = problems({
  identity_conflict: {
    status: 403,
    title: 'The user name belongs to another identity',
    detail:
      'This user name is bound to another account at the identity provider. An administrator ' +
      'can release it with `halo user relink`.',
    meaning: 'A user name is bound to one OIDC identity (issuer and subject), and this is another.',
    usualCause: 'A reused email address, a re-created account, or a change of identity provider.',
  },
  relink_own: {
    status: 403,
    title: 'Administrators cannot relink to their own identity',
    detail: 'Ask another administrator, or use an admin token.',
    meaning: 'The caller tried to relink their own name, or to bind another name to themselves.',
    usualCause: 'An administrator whose own account was re-created.',
  },
  user_still_listed: {
    status: 409,
    title: 'The policy still lists this user name',
    meaning:
      'The name’s next owner would inherit what the policy gives to the name. `detail` lists the ' +
      'files. Nothing was changed.',
    usualCause:
      'A new employee takes over an address that `roles.yaml` or `teams.yaml` still lists. For a ' +
      're-created account of the same person, set `samePerson`.',
  },
  user_unknown: {
    status: 404,
    title: 'Unknown user',
    detail: 'No user with this name has signed in, enrolled a device or been provisioned.',
    meaning: 'Halos has no user with this name. Nothing was changed.',
    usualCause: 'A typo, or a short name in place of the full email address.',
  },
});
