/** The API errors of the kill list. */
import { problems } from '#runtime/problem.js';

export const killListProblems = problems({
  kill_list_full: {
    status: 409,
    title: 'Kill list is full',
    meaning:
      'The kill list has reached its maximum size. Nothing was killed. Lift some kills first.',
    usualCause: 'A script that kills and never lifts. Kills without `expiresAt` are permanent.',
  },
  kill_already_expired: {
    status: 422,
    title: 'Kill already expired',
    detail: 'expiresAt must be in the future.',
    meaning: '`expiresAt` is not in the future according to the storage clock. Nothing was killed.',
    usualCause: 'A slow client clock, or a timestamp without its UTC offset.',
  },
});
