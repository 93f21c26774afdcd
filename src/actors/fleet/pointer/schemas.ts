/** The claims of a release pointer, its limits, and its status in the API. */
import { array, optional, type } from 'superstruct';
import { count, fields, integerBetween, name, opaque, time, word } from '#http/schema/schema.js';
import { DAY_MS } from '#runtime/time/units.js';

export const POINTER_TYPE = 'halo-pointer+jwt';
export const POINTER_BYTES_MAX = 16 * 1024;
export const POINTER_LIFETIME_MAX_MS = 90 * DAY_MS;

/** A time up to the year 9999. The bound also rejects a time in milliseconds. */
const unixTime = integerBetween(0, 253_402_300_799, 'Seconds since the Unix epoch.');

/** A pointer's payload. Other claims, such as the `iat` that JWT libraries add, are ignored. */
export const pointerClaims = type({
  channel: name('Release channel.'),
  sequence: integerBetween(0, Number.MAX_SAFE_INTEGER, 'Increases with every change.'),
  version: name('Version, for display.'),
  digest: name('The `releaseDigest` that devices must report.'),
  exp: unixTime,
  previous: optional(array(type({ digest: name('An older digest.'), until: unixTime }))),
});

export type PointerClaims = typeof pointerClaims.TYPE;

/** A `missing` pointer has only `channel` and perhaps `error`. */
export const pointerStatus = fields({
  state: word(
    ['valid', 'expired', 'missing'],
    'Devices can be compliant only while it is `valid`.',
  ),
  channel: name('The channel in `posture.yaml`.'),
  sequence: optional(count('The accepted pointer’s sequence number.')),
  version: optional(name('Its version.')),
  digest: optional(name('The `releaseDigest` that devices must report.')),
  previous: optional(
    array(fields({ digest: name('An older digest.'), until: time('When it becomes outdated.') })),
  ),
  expiresAt: optional(time('When the pointer expires.')),
  acceptedAt: optional(time('When it was stored.')),
  error: optional(
    fields({
      code: name('Why the last fetch failed, such as `unreachable` or `bad_signature`.'),
      detail: opaque(2_048, 'A human-readable explanation.'),
      since: time('When fetches began to fail.'),
    }),
  ),
});
