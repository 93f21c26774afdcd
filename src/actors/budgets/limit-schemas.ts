/** The schemas of a caller's effective limits, for HTTP and for messages between threads. */
import { array, optional } from 'superstruct';
import { count, fields, name, opaque, time, word, yesOrNo } from '#http/schema/schema.js';
import { budget, explainedSubject, outdatedLimit } from './schemas.js';

const { unit, period, per, models, alertAt } = budget.schema;

export const effectiveLimits = fields({
  teams: array(name('One of the caller’s teams.')),
  payingTeam: optional(name('The first of them, which pays and sets the limits.')),
  budgets: array(
    fields({
      name: budget.schema.name,
      per,
      unit,
      period,
      models,
      subject: optional(
        name('Who is charged. Absent if each member, device or agent has its own.'),
      ),
      limit: count('In the budget’s unit, including `raises`.'),
      used: count('Current usage, including holds.'),
      held: optional(explainedSubject.schema.held),
      resetAt: explainedSubject.schema.resetAt,
      alertAt: optional(alertAt),
      origin: word(['default', 'team', 'own'], 'Where the limit was set, apart from its raises.'),
      until: optional(time('When an own limit ends.')),
      setFor: optional(outdatedLimit),
      isKeyLimit: explainedSubject.schema.isKeyLimit,
      raises: explainedSubject.schema.raises,
    }),
  ),
  modelLists: array(
    fields({
      of: word(['team', 'key'], 'What has the list.'),
      name: opaque(1_024, 'The name of that team or key.'),
      models: array(name('A pattern. A model must match one in every list.')),
    }),
  ),
  denial: optional(opaque(1_024, 'Why every paid model call of this caller is denied.')),
});

/** One unexpired override, which may be hidden by a temporary one. */
export const storedOverride = fields({
  budget: budget.schema.name,
  subject: explainedSubject.schema.subject,
  limit: count('In `unit`.'),
  unit: name('The budget’s unit.'),
  until: optional(time('When it ends.')),
  restricts: yesOrNo('Whether it is 0, or lower than the limit that the subject has without it.'),
  mayBeTeam: yesOrNo('Whether the budget can count by team.'),
  followsKey: optional(yesOrNo('True if it moves with its API key to another budget for keys.')),
});
