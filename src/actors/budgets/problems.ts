/** The error codes of budgets, holds and usage reports. */
import { problems } from '#runtime/problem.js';

export const budgetProblems = problems({
  budget_unknown: {
    status: 404,
    title: 'Budget not found',
    detail: 'The active policy defines no budget with this name.',
    meaning: 'The active policy defines no budget with this name. No usage was counted.',
    usualCause: 'A misspelled name, or a new `budgets.yaml` that has not reached this replica yet.',
  },
  budgets_awaited: {
    status: 503,
    title: 'Budgets not loaded yet',
    detail: 'The policy directory has not been loaded yet.',
    retryAfterSeconds: 1,
    meaning:
      'This replica has not loaded a valid `budgets.yaml` since it started. No usage was counted.',
    usualCause:
      'The replica just started, or a policy file is invalid. Run `halo policy check DIR`.',
  },
  store_full: {
    status: 503,
    title: 'No storage capacity for more holds or usage',
    detail: 'The file backend keeps holds and usage in memory and has reached its capacity.',
    retryAfterSeconds: 5,
    meaning: 'No usage was counted. Capacity is freed as older holds and batches expire.',
    usualCause:
      'More holds than the file backend can keep. Give the server more memory, or use PostgreSQL.',
  },
  hold_mismatch: {
    status: 422,
    title: 'Hold ID cannot be reused',
    detail: 'This hold was created with different items.',
    meaning:
      'The gateway already used this ID for a hold that has different items, or that was ' +
      'settled or released. That hold is unchanged.',
    usualCause: 'The gateway does not generate a new ID for each hold.',
  },
  hold_unknown: {
    status: 404,
    title: 'Hold not found',
    detail: 'This gateway has no hold with this ID.',
    meaning: 'This gateway has no hold with this ID. Nothing was released.',
    usualCause: 'A gateway name instead of its ID, or a hold that is no longer retained.',
  },
  unit_mismatch: {
    status: 422,
    title: 'Hold has the wrong unit',
    meaning: 'The `unit` of an item differs from the unit of its budget. Nothing was charged.',
    usualCause: 'The gateway’s configuration and `budgets.yaml` disagree about a budget’s unit.',
  },
  usage_mismatch: {
    status: 422,
    title: 'Batch ID reused with different records',
    detail: 'This batch ID was already used with different records.',
    meaning:
      'The gateway already sent different records with this batch ID. Nothing more was counted.',
    usualCause: 'Records were added to a batch after it was first sent.',
  },
  limit_already_expired: {
    status: 422,
    title: 'Limit override already expired',
    detail: 'until must be in the future.',
    meaning: '`until` is not in the future according to the storage clock. The limit is unchanged.',
    usualCause: 'A slow client clock, or a timestamp without its UTC offset.',
  },
});
