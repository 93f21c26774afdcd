/** The schemas of a gateway's report of a secret, and of the finding that the API returns. */

import { array, boolean, optional } from 'superstruct';
import { fields, name, textLike, time, userName, word, yesOrNo } from '#http/schema/schema.js';

export const RESOLUTIONS = ['rotated', 'harmless'] as const;

const origin = {
  kind: textLike(/^[\w ,.-]{1,64}$/, 'a short name', 'What it is, such as `GitHub token`.'),
  user: optional(userName()),
  agent: optional(name('The agent that made the call. Absent for a device or an API key.')),
  session: optional(name('The client’s session ID.')),
  tool: optional(
    name('The tool whose result had it, `a user message`, `the instructions` or `the settings`.'),
  ),
  provider: name('The provider that received it, or from which it was hidden.'),
  place: optional(name('The file that the tool read, or a shortened form of its command.')),
};

export const findingId = name('The finding’s ID, which includes a keyed hash of the secret.');

export const findingReport = fields({
  ...origin,
  digest: textLike(/^[0-9a-f]{64}$/, '64 hex digits', 'The secret’s SHA-256. It is never stored.'),
  hidden: optional(yesOrNo('The gateway replaced it, so the provider did not receive it.')),
});

export const finding = fields({
  id: findingId,
  ...origin,
  otherProviders: optional(array(name('A further provider that received it.'))),
  foundAt: time('When a gateway first reported it.'),
  /** Set on a user's newest finding if later ones were not recorded, because the list was full. */
  hasMore: optional(boolean()),
  harmless: optional(
    fields({
      everyone: yesOrNo('The mark covers every user’s calls, not only those of `user`.'),
      markedBy: name('The user or admin token that marked the value.'),
      markedAt: time('When the value was marked.'),
    }),
  ),
});

export const resolution = word(RESOLUTIONS, 'Whether the secret was replaced, or needs no action.');
