/**
 * Authenticates the hook of a coding agent that has signed in without `halod`. The hook sends
 * a secret that identifies the sign-in's device.
 */
import { withKillReason } from '#actors/catalog/kill-reasons.js';
import { deviceProblems } from '#actors/devices/problems.js';
import { verifyDevice } from '#actors/devices/requester.js';
import type { BearerAuthenticator } from '#http/callers/authenticators.js';
import { HttpProblem } from '#http/problems/problem-details.js';
import { isHookSecret, signInDigestOf } from '#identity/agent-sign-in.js';
import type { Ask } from '#runtime/actors/contract.js';

export function hookAuthenticator(ask: Ask): BearerAuthenticator {
  return {
    authenticate: (secret) => {
      if (!isHookSecret(secret)) throw new HttpProblem(deviceProblems.device_unknown);
      const digest = signInDigestOf(secret);
      return async () => {
        const { id, user } = await verifyDevice(digest, ask).catch(withKillReason(digest, ask));
        // The response never counts as stale, because the handler may have committed a write.
        return { caller: { kind: 'hook', device: id, user }, freshSinceMs: 0 };
      };
    },
  };
}
