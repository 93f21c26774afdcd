import type { AuditEventTable } from '../../../writes/audit-event-kinds.js';
import { CHANGES_NOTHING } from '../../../writes/redo.js';

const BUDGET = 'budget name';
const SUBJECT = 'budget subject';
const BUDGET_STANDING = {
  budget: BUDGET,
  subject: SUBJECT,
  unit: '`microusd`, `tokens` or `requests`',
  limit: 'in that unit',
  used: 'in that unit',
  held: 'the part of `used` that is held and not yet settled',
  resetAt: 'when the oldest usage expires; null if it never does',
};

const OVERRIDE = 'It is a setting, which an administrator sets again.';
const COUNTERS = 'The usage that it changed is lost too.';

export const budgetAuditEvents = {
  'budget.nearly-used': {
    when:
      'A subject reached the alert threshold of its limit. Recorded once per period, and once ' +
      'more for settled usage if holds caused the first.',
    by: ['server'],
    data: BUDGET_STANDING,
    sentence: '{subject} has nearly used up {budget}',
    restore: CHANGES_NOTHING,
  },
  'budget.refused': {
    when:
      'An exhausted budget rejected a hold. Recorded once per subject and period, and once more ' +
      'for settled usage if holds caused the first. Admissions and metered holds count only if ' +
      'settled usage alone denies them.',
    by: ['server'],
    data: BUDGET_STANDING,
    sentence: '{subject} was rejected because {budget} is exhausted',
    restore: CHANGES_NOTHING,
  },
  'budget.limit-set': {
    when: 'A subject’s limit override was set or changed.',
    by: ['admin', 'user', 'device'],
    data: {
      budget: BUDGET,
      subject: SUBJECT,
      limit: 'in the budget’s unit',
      until: 'expiration time, or null',
      reason: 'stated reason',
      replaced: 'the previous override (`limit`, `until`), or null',
    },
    sentence: '{by} overrode the limit of {subject} in {budget}',
    restore: OVERRIDE,
  },
  'budget.limit-removed': {
    when: 'A subject’s limit override was removed.',
    by: ['admin', 'user', 'device'],
    data: {
      budget: BUDGET,
      subject: SUBJECT,
      limit: 'the budget’s default limit',
      removed: 'the removed override: `limit`, `until`',
    },
    sentence: '{by} removed the limit override of {subject} in {budget}',
    restore: OVERRIDE,
  },
  'budget.hold-released': {
    when: 'An administrator released a hold. Recorded for each of its unsettled items.',
    by: ['admin', 'user'],
    data: {
      gateway: 'ID of the gateway that created the hold',
      hold: 'hold ID',
      budget: BUDGET,
      subject: SUBJECT,
      amount: 'the held amount',
      unit: BUDGET_STANDING.unit,
      reason: 'stated reason',
    },
    sentence: '{by} released a hold of {subject} in {budget}',
    restore: 'The hold expires automatically.',
  },
  'budget.purged': {
    when: 'Counters of a `total` budget were deleted. Recorded for up to 1,000 subjects at a time.',
    by: ['admin', 'user'],
    data: {
      budget: BUDGET,
      idleDays: 'the minimum number of days without use',
      purged: 'number of subjects',
      first: 'the first of them, by name',
      last: 'the last of them',
      reason: 'stated reason',
    },
    sentence: '{by} purged idle counters of {budget}',
    restore: COUNTERS,
  },
  'budget.adjusted': {
    when: 'A subject’s usage was adjusted.',
    by: ['admin', 'user'],
    data: {
      budget: BUDGET,
      subject: SUBJECT,
      amount: 'requested adjustment; negative reduces usage',
      applied: 'applied adjustment; usage cannot go below zero',
      used: 'resulting usage',
      reason: 'stated reason',
    },
    sentence: '{by} adjusted the usage of {subject} in {budget}',
    restore: COUNTERS,
  },
} as const satisfies AuditEventTable;

declare module '../../../writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof budgetAuditEvents> {}
}
