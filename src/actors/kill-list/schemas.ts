/** The response bodies of the kill list's routes, which `halo` also reads. */
import { array, boolean, optional, string } from 'superstruct';
import { count, fields, name, textLike, time, word, yesOrNo } from '#http/schema/schema.js';

const causeFields = {
  reason: name('The stated reason.'),
  by: name('Who created the kill.'),
  at: time('When it happened.'),
  expiresAt: optional(time('When the kill expires. Absent if it never does.')),
};

export const CAUSE_TYPES = ['administrator', 'deactivation'] as const;

/** One of the reasons why a target is killed. */
export const killCause = fields({
  type: word(CAUSE_TYPES, 'An administrator’s kill, or the deactivation of a user in SCIM.'),
  ...causeFields,
});

/** One kill list entry. Killed devices and users also fail authentication. */
export const killEntry = fields({
  kind: textLike(
    /^[a-z][a-z0-9-]{0,63}$/,
    'a lowercase word of up to 64 letters, digits and hyphens',
    '`device`, `user`, `agent`, `model`, `skill`, `experiment`, `rollout`, `mandate` or ' +
      'a custom kind.',
  ),
  id: name('The ID of the target. User names are canonicalized.'),
  ...causeFields,
  /** Absent if an administrator's kill is the only cause. */
  causes: optional(array(killCause)),
});

const listPosition = {
  epoch: name('Identifies the history that versions belong to.'),
  version: count('Increases by one with each change.'),
};

export const killListDocument = fields({
  ...listPosition,
  asOf: time('When the list was confirmed current.'),
  entries: array(killEntry),
});

export const killResult = fields({
  ...listPosition,
  entry: killEntry,
  outcome: optional(
    word(
      ['created', 'replaced', 'kept'],
      '`kept`: an earlier kill stays, because it ends at the same time or may not be shortened.',
    ),
  ),
  replaced: optional(killEntry),
});

export const liftResult = fields({
  ...listPosition,
  lifted: optional(yesOrNo('True if a cause of the kill has ended.')),
  /** The causes for which the target stays killed. Absent if there are none. */
  remaining: optional(array(killCause)),
  deprovisioned: optional(yesOrNo('True if the user is deprovisioned, which no lift ends.')),
  checked: optional(yesOrNo('True if the server applied `seen`.')),
});

export const unmatchedKills = fields({
  items: array(fields({ kind: killEntry.schema.kind, id: killEntry.schema.id, detail: string() })),
  more: boolean(),
});
