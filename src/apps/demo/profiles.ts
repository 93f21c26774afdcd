/**
 * Demo sample: a profile of coding agent settings with one team's addition, which the devices in
 * use fetch and confirm.
 */
import { PROFILE_REPORT_KIND } from '#coding-agents/profiles/delivery.js';
import { agentsOn } from './coverage.js';
import type { Sample } from './demo.js';
import { report } from './fleet.js';

const PROFILES = `versions:
  v1:
    base:
      claude-code: { permissions: { ask: ['Bash(git push *)'] } }
    teams:
      finance:
        claude-code: { permissions: { deny: ['Bash(terraform apply *)'] } }
`;

export const profileSample: Sample = {
  policy: { 'profiles.yaml': PROFILES },
  async seed(demo) {
    const refreshes = demo.deviceCredentials.map(async (credential, index) => {
      const send = (data: Record<string, unknown>) =>
        report(demo, credential, PROFILE_REPORT_KIND, data);
      const { version, digest } = (await send({})).profile?.stable ?? {};
      const clients = Object.fromEntries(agentsOn(index).map((one) => [one.agent, one.version]));
      await send({ version, digest, ...clients });
    });
    await Promise.all(refreshes);
  },
};
