/** The schemas of the report on subscription seats, and of the token that reports their usage. */

import { array, optional } from 'superstruct';
import { count, fields, name, opaque, time, yesOrNo } from '#http/schema/schema.js';
import { date, dimensions, sentCall, spendReport } from '../schemas.js';

export const SEAT_DIMENSIONS = ['user', 'team', 'model', 'session'] as const;
export const SEAT_GROUPINGS = ['day', ...SEAT_DIMENSIONS] as const;
/** Stored rows have their amounts in this order. */
export const SEAT_MEASURES = [
  'calls',
  'inputTokens',
  'cachedTokens',
  'cacheWriteTokens',
  'cacheWrite1hTokens',
  'outputTokens',
  'listMicrousd',
] as const;

const { calls, inputTokens, cachedTokens, outputTokens } = spendReport.schema.total.schema;
const measures = {
  calls,
  inputTokens,
  cachedTokens,
  cacheWriteTokens: count('Input tokens that were written to the cache for five minutes.'),
  cacheWrite1hTokens: count('Input tokens that were written to the cache for an hour.'),
  outputTokens,
  listMicrousd: count('The client’s own estimate at list price, in millionths of a US dollar.'),
};

export const seatFilters = {
  team: dimensions.team,
  model: optional(name('The model, as the client names it.')),
  session: sentCall.schema.session,
};

export const seatReport = fields({
  from: date('The first day. With sessions, no earlier than they are kept.'),
  to: date('The last day.'),
  keptSince: optional(date('The first day that is kept, if earlier ones were requested.')),
  zone: name('The time zone of the days.'),
  enabled: yesOrNo('Whether `seats.yaml` has devices report their usage.'),
  items: array(
    fields({ day: optional(date('The day.')), user: dimensions.user, ...seatFilters, ...measures }),
  ),
  more: yesOrNo('Whether `top` left out items. The total includes them.'),
  total: fields(measures),
});

export const usageToken = fields({
  enabled: seatReport.schema.enabled,
  token: optional(opaque(512, 'It can only report this device’s usage.')),
  expiresAt: optional(time('When the token expires.')),
  lastReportAt: optional(time('When a call of this device was last counted.')),
});
