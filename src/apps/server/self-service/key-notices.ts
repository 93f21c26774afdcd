/** Warns the user and the creator of an API key that is in use and will soon expire. */

import type { Ask } from '#runtime/actors/contract.js';
import { durationText } from '#runtime/text/duration-text.js';
import type { Clock } from '#runtime/time/clock.js';
import { DAY_MS } from '#runtime/time/units.js';
import { expiringKeys } from '../api-keys/key-usage.js';
import type { Notice } from './notices.js';

/** The warning is repeated when this many days are left. */
const REPEATED_AT_DAYS = [7, 3, 1];
const KEYS_MAX = 5;
/** A client may pass the text to its model, so only a plain name is quoted. */
const PLAIN_NAME = /^[\w.@-]{1,64}$/;

/**
 * Returns the warnings. Empty if the call totals cannot be read, which must not suppress the other
 * notices.
 */
export async function keyNotices(ask: Ask, user: string, clock: Clock): Promise<Notice[]> {
  const keys = await expiringKeys(ask, clock.monotonicMs(), user).catch(() => []);
  return keys.slice(0, KEYS_MAX).map(({ id, name, user: owner, expiresAtMs, rotatedAtMs }) => {
    const leftMs = expiresAtMs - clock.wallMs();
    const step = REPEATED_AT_DAYS.filter((days) => leftMs <= days * DAY_MS).length;
    const shown = PLAIN_NAME.test(name) ? `“${name}”` : id;
    return {
      id: `key ${id} ${step}${rotatedAtMs ? ` ${rotatedAtMs}` : ''}`,
      text: `The API key ${shown} stops working in ${durationText(leftMs)}. Rotate it:`,
      path: owner === user ? '/console/me' : '/console/api-keys',
      expiresAtMs,
    };
  });
}
