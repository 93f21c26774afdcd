/** The schemas of agent tokens, agents and teams, for HTTP and for messages between threads. */

import { array, optional, string } from 'superstruct';
import { GUARD_TAG } from '#coding-agents/hooks/secret-placeholder.js';
import {
  count,
  fields,
  name,
  opaque,
  textLike,
  time,
  userName,
  word,
  yesOrNo,
} from '#http/schema/schema.js';
import { TOKEN_BYTES_MAX } from './claims.js';

export const JTI_PATTERN = /^agt_[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

export const revocation = fields({
  jti: textLike(JTI_PATTERN, 'a token ID: agt_ and a UUID', 'Token ID.'),
  reason: name('The reason, recorded in the audit log.'),
  by: name('Who revoked the token.'),
  revokedAt: time('When the token was revoked.'),
  expiresAt: time('When the entry is dropped, after every affected token has expired.'),
});

export const newRevocation = fields({
  ...revocation.schema,
  unmatched: optional(name('A warning, if the audit log has no token with this ID.')),
});

/** RFC 8693 §2.2.1. */
export const tokenResponse = fields({
  access_token: opaque(TOKEN_BYTES_MAX, 'The access token, a JWT.'),
  issued_token_type: name('Always the access token type.'),
  token_type: word(['Bearer'], 'How to present the token.'),
  expires_in: count('Lifetime in seconds.'),
  scope: string(),
});

export const grantResponse = fields({
  ...tokenResponse.schema,
  refresh_token: optional(name('For a sign-in: the secret that renews the access token.')),
  email: optional(name('For a new sign-in: the user who confirmed it.')),
});

export const tokenDetails = fields({
  jti: name('Token ID.'),
  agent: name('The current agent.'),
  user: optional(name('The user whom the agent acts for.')),
  root: fields({
    type: word(['workload', 'device', 'session'], 'What obtained the first token.'),
    id: name('Workload name, device ID or session ID.'),
  }),
  chain: array(fields({ agent: name('Agent name.'), jti: name('Token ID.') })),
  audiences: array(string()),
  scope: array(string()),
  expiresAt: time('When the token expires.'),
});

export const explanation = fields({
  active: yesOrNo('Whether the token is accepted now.'),
  reason: optional(name('The error code that the token is rejected with.')),
  detail: optional(string()),
  token: optional(tokenDetails),
});

export const agentSummary = fields({
  name: name('Agent name.'),
  owner: optional(
    fields({ user: optional(name('User name.')), device: optional(name('Device ID.')) }),
  ),
  workloads: array(string()),
  personal: yesOrNo('Whether users can obtain tokens for the agent.'),
  killed: yesOrNo('Whether the agent is on the kill list.'),
});

export const teamMember = fields({
  user: userName(),
  listedAs: array(name('A name under which the team’s `users` lists the user.')),
  groups: array(name('One of the team’s groups that has the user.')),
  payingTeam: name('The user’s first team, which pays and sets the limits.'),
  state: word(
    ['active', 'unseen', 'killed', 'deprovisioned'],
    '`unseen`: Halos knows the name only from the file.',
  ),
});

export const teamSummary = fields({
  name: name('Team name.'),
  groups: array(string()),
  unknownGroups: array(name('One of `groups` that adds no member, as Halos has not seen it.')),
  users: array(string()),
  agents: array(string()),
  leads: optional(array(string())),
  models: optional(array(name('A pattern of the only models that its members may call.'))),
  killed: yesOrNo('Whether the team is on the kill list.'),
  size: optional(count('With `with`: its users, listed or in a group, except deprovisioned ones.')),
  members: optional(array(teamMember)),
});

export const guardTag = textLike(
  GUARD_TAG,
  '8 hex digits',
  'The tag of the placeholders that the agent’s hook denies. A gateway may then hide secrets.',
);

export const guardVersion = textLike(
  /^[1-9]$/,
  'a digit',
  'The version of that guard. From version 2 on, gateways hide secrets by default.',
);

export const guardVersionMax = textLike(
  /^[1-9]$/,
  'a digit',
  'The latest version that the hook has. The token declares it if this server enforces it too.',
);
