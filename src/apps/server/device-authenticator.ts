/** Authenticates devices for the route pipeline. Forward auth has its own request path. */
import { withKillReason } from '#actors/catalog/kill-reasons.js';
import { deviceProblems } from '#actors/devices/problems.js';
import { verifyDevice } from '#actors/devices/requester.js';
import type { BearerAuthenticator } from '#http/callers/authenticators.js';
import { HttpProblem } from '#http/problems/problem-details.js';
import { digestOf, isWellFormedSecret } from '#identity/secrets.js';
import type { Ask } from '#runtime/actors/contract.js';

export function deviceAuthenticator(ask: Ask): BearerAuthenticator {
  return {
    authenticate: (credential, route) => {
      if (!credential.startsWith('halo_device_')) return undefined;
      if (!isWellFormedSecret(credential, 'device')) {
        throw new HttpProblem(deviceProblems.device_unknown);
      }
      const credentialDigest = digestOf(credential);
      if (route.verifiesDeviceCredential) return { kind: 'unverified-device', credentialDigest };
      return async () => {
        const verifying = verifyDevice(credentialDigest, ask);
        const caller = await (route.showsKillReason
          ? verifying.catch(withKillReason(credentialDigest, ask))
          : verifying);
        // The response never counts as stale, because the handler may have committed a write.
        return { caller, freshSinceMs: 0 };
      };
    },
  };
}
