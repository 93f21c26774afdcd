import { problems } from '#runtime/problem.js';

export const callProblems = problems({
  range_invalid: {
    status: 422,
    title: 'Invalid date range',
    meaning: '`from` or `to` is not a calendar date, or `from` is after `to`.',
    usualCause: 'The two dates are swapped.',
  },
  report_too_large: {
    status: 422,
    title: 'Report has too many rows',
    detail: 'A report has at most 10,000 rows. Use a shorter period or fewer dimensions.',
    meaning: 'A spend report has at most 10,000 rows.',
    usualCause: 'Grouping by day and user over a long period. Request one part at a time.',
  },
});
