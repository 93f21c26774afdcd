import { withoutFacts } from '../../../hooks/facts.js';
import { isRejected } from '../server-client.js';
import type { HookBody } from './event.js';

/**
 * Sends a call again without its facts if it is rejected, as release 1.0 does for unknown fields.
 * The outcome is not cached, because during an upgrade each call can reach a different release.
 */
export async function withFallback<Result>(
  body: HookBody,
  send: (body: HookBody) => Promise<Result>,
): Promise<Result> {
  try {
    return await send(body);
  } catch (error) {
    if (!isRejected(error, 'validation_failed')) throw error;
    return send({ ...withoutFacts(body), actions: body.actions.map(withoutFacts) });
  }
}
