/** `budgets.yaml`: each budget's unit, limit and period. */
import { array, defaulted, define, type Infer, object, optional } from 'superstruct';
import type { SettingsFile } from '../../../policy/files/settings-file.js';
import type { YamlReader } from '../../../policy/files/yaml-reader.js';
import { fraction, name, timeZone, word } from '../../../policy/files/yaml-values.js';
import { parseDollars, unitWarning } from './dollars.js';
import { CALENDAR_PERIODS, isCalendarZone, ROLLING_PERIODS, WEEKDAYS } from './periods.js';
import { parseDays, RETAIN_DAYS_MAX } from './schemas.js';

const limit = define<number | string>('a limit', (one) => {
  const amount = typeof one === 'string' ? parseDollars(one) : one;
  if (Number.isSafeInteger(amount) && (amount as number) >= 0) return true;
  const range = `from 0 to ${Number.MAX_SAFE_INTEGER}`;
  return `must be a whole number ${range}, or for microusd a dollar amount such as $12.50`;
});

const days = define<string>(
  'days',
  (one) =>
    parseDays(one) !== undefined || `must be a number of days from 1d to ${RETAIN_DAYS_MAX}d`,
);

const budget = object({
  name,
  unit: word('microusd', 'tokens', 'requests'),
  period: word(...Object.keys(ROLLING_PERIODS), ...CALENDAR_PERIODS, 'total'),
  /** Like `weekStart`, applies only to calendar periods. */
  zone: defaulted(timeZone, 'UTC'),
  weekStart: defaulted(word(...WEEKDAYS), 'monday'),
  /** In the budget's unit, or a dollar amount. */
  limit,
  /** With `user`, subjects are normalized like user names. */
  subjects: defaulted(word('user', 'any'), 'any'),
  /** The fraction of the limit that triggers an alert. */
  alertAt: defaulted(fraction, 0.8),
  /** How long a `total` counter outlives its last use. Default: permanently. */
  retain: optional(days),
});
/** A budget definition with defaults applied. */
export interface Budget extends Omit<Infer<typeof budget>, 'limit' | 'retain'> {
  /** In the budget's unit. */
  readonly limit: number;
  readonly retainDays?: number;
}

const NO_ZONE =
  'a zone applies only to day, week and month; this is a rolling period (1m is a minute)';
const NO_WEEK = 'weekStart applies only to the period week';
const BAD_ZONE = 'zone must be an IANA time zone such as Europe/Berlin, not an abbreviation';
const NO_RETAIN = 'retain applies only to the period total; other counters expire automatically';

/** Parses `budgets.yaml` into a map by budget name. */
export const budgetsFile: SettingsFile<ReadonlyMap<string, Budget>> = {
  name: 'budgets.yaml',
  absent: new Map(),
  read: (yaml) => {
    const { budgets = [] } = yaml.read(object({ budgets: array(budget) })) ?? {};
    const byName = new Map<string, Budget>();
    for (const [index, one] of budgets.entries()) {
      if (byName.has(one.name)) yaml.atPath(['budgets', index], 'duplicate budget name');
      byName.set(one.name, validateBudget(yaml, index, one));
    }
    return byName;
  },
};

/** Validates cross-field constraints, and converts dollars and days. */
function validateBudget(yaml: YamlReader, index: number, written: Infer<typeof budget>): Budget {
  const { limit, retain, ...one } = written;
  const at = (field: string): (string | number)[] => ['budgets', index, field];
  if (one.period in ROLLING_PERIODS) yaml.warnAt(at('zone'), NO_ZONE);
  else if (!isCalendarZone(one.zone)) {
    // A total budget uses its zone only for the daily history, and must still load after an
    // upgrade.
    if (one.period === 'total') yaml.warnAt(at('zone'), `${BAD_ZONE}; UTC applies`);
    else yaml.atPath(at('zone'), BAD_ZONE);
    one.zone = 'UTC';
  }
  if (one.period !== 'week') yaml.warnAt(at('weekStart'), NO_WEEK);
  if (one.period !== 'total') yaml.warnAt(at('retain'), NO_RETAIN);
  if (typeof limit === 'number') {
    const warning = one.unit === 'microusd' ? unitWarning(limit) : undefined;
    if (warning !== undefined) yaml.warnAt(at('limit'), `limit: ${warning}`);
  } else if (one.unit !== 'microusd') {
    yaml.atPath(at('limit'), `limit: a dollar amount needs the unit microusd, not ${one.unit}`);
  }
  const retainDays = one.period === 'total' ? parseDays(retain) : undefined;
  return {
    ...one,
    limit: typeof limit === 'number' ? limit : (parseDollars(limit) ?? 0),
    ...(retainDays === undefined ? {} : { retainDays }),
  };
}
