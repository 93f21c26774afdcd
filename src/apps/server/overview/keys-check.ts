/** The overview's problems about API keys that are in use and will soon expire. */

import type { View } from '#http/schema/view.js';
import { durationText } from '#runtime/text/duration-text.js';
import { expiringKeys } from '../api-keys/key-usage.js';
import type { OverviewContext } from './context.js';
import type { overviewProblem } from './schemas.js';

type Problem = View<typeof overviewProblem>;

/** The others follow as these are replaced. */
const NAMED_MAX = 10;

export async function checkKeys({
  ask,
  clock,
}: Pick<OverviewContext, 'ask' | 'clock'>): Promise<{ problems: Problem[] }> {
  const keys = await expiringKeys(ask, clock.monotonicMs());
  const others = keys.length > NAMED_MAX ? ` ${keys.length} keys expire within 14 days.` : '';
  const problems = keys.slice(0, NAMED_MAX).map(
    ({ id, name, user, expiresAtMs }): Problem => ({
      code: 'api_key_expiring',
      severity: 'warning',
      title: `The API key ${name} of ${user} expires soon`,
      detail: `It stops working in ${durationText(expiresAtMs - clock.wallMs())}.${others}`,
      nextStep: `Give its application a new key, and then run \`halo key revoke ${id}\`.`,
      subject: { kind: 'key', id },
    }),
  );
  return { problems };
}
