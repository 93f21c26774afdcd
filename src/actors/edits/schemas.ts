/** The changes that Halos can make to the policy's files, and their previews and outcomes. */
import { array, nullable, optional, string } from 'superstruct';
import { BUDGET_SCOPES } from '#client/admissions/admission-types.js';
import { pullRequest } from '#delivery/pull-requests/proposal.js';
import {
  count,
  fields,
  integerBetween,
  listOf,
  name,
  nameWithText,
  textLike,
  time,
  userName,
  word,
  yesOrNo,
} from '#http/schema/schema.js';
import { ROLES } from '#identity/roles.js';
import { LISTED_MODELS_MAX } from '#policy/files/teams-file.js';
import { AMOUNT_MAX, UNITS } from '../budgets/schemas.js';

/** The most names in one list of a team. A larger team is better kept as a group. */
const NAMES_MAX = 1_000;
/** The most team limits in one change. A change of period converts the limit of every team. */
const TEAM_LIMITS_MAX = 1_000;

const action = word(['create', 'update', 'remove'], 'An update keeps the fields that it omits.');
const names = (description: string) => optional(listOf(nameWithText(description), 0, NAMES_MAX));
const users = optional(listOf(userName(), 0, NAMES_MAX));
const models = optional(
  listOf(nameWithText('A pattern. Empty: all models.'), 0, LISTED_MODELS_MAX),
);
const amount = integerBetween(0, AMOUNT_MAX, 'In the budget’s unit.');

export const teamChange = fields({
  action,
  name: nameWithText('The team’s name.'),
  groups: names('A group whose users are members.'),
  users,
  agents: names('An agent that is a member while it acts for no user.'),
  leads: users,
  models,
  first: optional(yesOrNo('Lists a new team first, so that it pays for all its members.')),
  before: optional(
    nameWithText('Moves the team above this one, so that it pays for the members of both.'),
  ),
});

export const roleChange = fields({
  action: word(['grant', 'remove'], 'What to do.'),
  role: word(ROLES, 'The role.'),
  kind: word(['user', 'group'], 'What `name` is.'),
  name: nameWithText('The user or group.'),
});

export const budgetChange = fields({
  action,
  name: nameWithText('The budget’s name.'),
  per: optional(word(BUDGET_SCOPES, 'What has a counter of its own.')),
  unit: optional(word(UNITS, 'Only for a new budget. Default: `microusd`.')),
  period: optional(name('As in `budgets.yaml`.')),
  zone: optional(name('The time zone of a calendar period.')),
  limit: optional(amount),
  leadsMayAdd: optional(nullable(amount)),
  models,
  teamLimits: optional(
    listOf(
      fields({
        team: nameWithText('With `per: team`, its override ends. Other teams keep their limits.'),
        limit: nullable(amount),
      }),
      0,
      TEAM_LIMITS_MAX,
    ),
  ),
});

/**
 * A change to the policy, with exactly one of these fields. In a budget, null removes an amount.
 */
export const policyChange = fields({
  team: optional(teamChange),
  role: optional(roleChange),
  budget: optional(budgetChange),
  hooks: optional(fields({ mode: word(['observe', 'enforce'], 'The new mode.') })),
});

export const fileDigest = textLike(
  /^[\da-f]{64}$/,
  'the digest from a preview',
  'The SHA-256 of the file’s text before the change.',
);

const method = word(['write', 'pull-request', 'manual'], 'How the change is applied.');
const file = name('The file in the policy directory.');

/** A row of a preview's table: callers whose limits or models change in the same way. */
export const changeRow = fields({
  mark: optional(
    word(
      ['denial', 'unlimited', 'rise'],
      'Calls will be denied, spend loses its last budget, or a limit at least doubles or ends.',
    ),
  ),
  group: string(),
  callers: count('The number of users, agents and API keys.'),
  /** The first 1,000 of them. */
  names: array(string()),
  budget: optional(string()),
  change: string(),
});

/** The parts of one of a preview's `remarks`, whose sentence has only the first few names. */
export const nameList = fields({
  remark: string(),
  lead: string(),
  total: count('The number of names.'),
  /** The first 1,000 of them. */
  names: array(string()),
});

export const editPreview = fields({
  summary: string(),
  file,
  digest: fileDigest,
  diff: string(),
  text: string(),
  consequences: array(string()),
  /** Those of `consequences` that stop calls which work today. */
  denials: optional(array(string())),
  /** Those of `consequences` that suggest a mistake, such as an unknown name. */
  warnings: optional(array(string())),
  changes: optional(array(changeRow)),
  /** Those of `consequences` that `changes` does not show. */
  remarks: optional(array(string())),
  nameLists: optional(array(nameList)),
  endsOverrides: optional(yesOrNo('Set if overrides hide the change, and end once it is loaded.')),
  affectsNoOne: optional(yesOrNo('Set if nothing changes for any caller that Halos knows.')),
  errors: array(string()),
  method,
  whyManual: optional(string()),
});

export const policyEdit = fields({
  id: name('The edit’s ID.'),
  summary: string(),
  file,
  method,
  state: word(
    ['pending', 'applied', 'abandoned'],
    '`applied`: written, or deployed from Git or by hand.',
  ),
  detail: optional(string()),
  by: name('The user or admin token that asked for it.'),
  at: time('When it was requested.'),
  pullRequest: optional(pullRequest),
});

export const requestedEdit = fields({
  ...policyEdit.schema,
  inEffect: yesOrNo('Whether the active policy has the change.'),
});

export const roleHolder = fields({
  role: roleChange.schema.role,
  kind: roleChange.schema.kind,
  name: string(),
});
