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
  kill_changed: {
    status: 409,
    title: 'The target has been killed again',
    detail: 'Nothing was changed. Look at the current kill, and try again if that is still right.',
    meaning:
      'The target’s kill or one of its causes has changed since the list that `seen` names, or ' +
      'storage has been restored. That kill was neither lifted nor shortened.',
    usualCause:
      'Another administrator killed the target at the same time, or the request arrived late.',
  },
  kill_already_expired: {
    status: 422,
    title: 'Kill already expired',
    detail: 'expiresAt must be in the future.',
    meaning: '`expiresAt` is not in the future according to the storage clock. Nothing was killed.',
    usualCause: 'A slow client clock, or a timestamp without its UTC offset.',
  },
});
