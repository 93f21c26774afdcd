import { problems } from '#runtime/problem.js';

export const callProblems = problems({
  range_invalid: {
    status: 422,
    title: 'Invalid date range',
    meaning: '`from` or `to` is not a calendar date, or `from` is after `to`.',
    usualCause: 'The two dates are swapped.',
  },
  seat_export_invalid: {
    status: 400,
    title: 'Not an OTLP log export',
    meaning: 'The body is not an `ExportLogsServiceRequest` in OTLP’s JSON encoding.',
    usualCause: 'A program other than Claude Code sends to this endpoint.',
  },
  seat_rate_exceeded: {
    status: 429,
    title: 'Too many usage exports',
    detail: 'A device can send at most 300 exports per minute.',
    retryAfterSeconds: 60,
    meaning: 'This replica received 300 exports from this device within a minute.',
    usualCause: 'Dozens of parallel sessions, or a very short `OTEL_LOGS_EXPORT_INTERVAL`.',
  },
  seat_usage_off: {
    status: 403,
    title: 'Seat usage is not collected',
    meaning: '`seats.yaml` does not have `reportUsage: true`.',
    usualCause: 'A session that began before the setting was turned off.',
  },
  report_too_large: {
    status: 422,
    title: 'Report has too many rows',
    detail:
      'A report has at most 10,000 rows, and ranks at most 100,000. Use a shorter period or ' +
      'fewer dimensions.',
    meaning: 'A spend report has at most 10,000 rows, and `top` ranks at most 100,000.',
    usualCause: 'Grouping by day and user over a long period. Request one part at a time.',
  },
});
