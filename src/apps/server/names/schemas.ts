import { array, optional, string } from 'superstruct';
import { storedOverride } from '#actors/budgets/limit-schemas.js';
import { fields, word } from '#http/schema/schema.js';
import { NAME_KINDS } from '#policy/names/references.js';

export const nameKind = word(NAME_KINDS, 'What the name denotes.');

export const observedNames = fields({
  names: array(fields({ kind: nameKind, name: string() })),
  listedServers: array(string()),
  formerGroups: array(string()),
});

export const checkedName = fields({
  status: word(
    ['known', 'unknown', 'unverified'],
    '`unverified`: it is not known, but Halos knows too few names of this kind to tell.',
  ),
  suggestion: optional(string()),
  warnings: array(string()),
});

export const overriddenNames = fields({
  teams: array(
    fields({
      name: string(),
      users: array(string()),
      groups: array(string()),
      agents: array(string()),
    }),
  ),
  budgets: array(string()),
  overrides: array(storedOverride),
});
