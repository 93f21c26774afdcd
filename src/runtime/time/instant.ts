/** RFC 3339 timestamps: parsed with any offset and formatted in UTC. */

const DATE = /^(\d{4})-(\d\d)-(\d\d)$/;
const TIME_OF_DAY = /^([01]\d|2[0-3]):[0-5]\d:[0-5]\d(\.\d{1,9})?(Z|[+-]([01]\d|2[0-3]):[0-5]\d)$/i;
const UTC = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/;

/**
 * Whether a text is an RFC 3339 timestamp. Nonexistent dates are rejected, since `Date.parse` reads
 * February 30 as March 2, and so are times whose UTC year is outside 0 to 9999.
 */
export function isInstant(text: string): boolean {
  const [date = '', timeOfDay = '', ...rest] = text.split(/t/i);
  const day = DATE.exec(date)?.[3];
  if (day === undefined || rest.length > 0 || !TIME_OF_DAY.test(timeOfDay)) return false;
  const midnight = new Date(`${date}T00:00:00Z`);
  if (Number.isNaN(midnight.getTime()) || midnight.getUTCDate() !== Number(day)) return false;
  return isUtcTime(timeText(instantMs(text)));
}

/** Whether the text has the format of `timeText`. */
export function isUtcTime(text: string): boolean {
  return UTC.test(text) && !Number.isNaN(Date.parse(text));
}

/** Converts text that passed `isInstant` to milliseconds since the Unix epoch. */
export function instantMs(text: string): number {
  return Date.parse(text.toUpperCase());
}

/** The output format of times: RFC 3339 in UTC with milliseconds. */
export function timeText<Ms extends number | null | undefined>(
  ms: Ms,
): Ms extends number ? string : undefined {
  const text = typeof ms === 'number' ? new Date(ms).toISOString() : undefined;
  return text as Ms extends number ? string : undefined;
}
