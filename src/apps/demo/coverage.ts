/**
 * Demo sample: the coding agents that each device reports. Most are governed, and a few are not.
 */
import { COVERAGE_REPORT_KIND, coverageFacts } from '#coding-agents/coverage.js';
import type { Sample } from './demo.js';
import { report } from './fleet.js';

/** One in `every` devices has the entry. A later entry replaces an earlier one of its agent. */
const INSTALLED = [
  { every: 1, agent: 'claude-code', version: '2.1.358', state: 'governed', sandbox: 'on' },
  { every: 19, agent: 'claude-code', version: '2.1.357', state: 'unconfirmed', sandbox: 'off' },
  { every: 4, agent: 'codex', version: '0.177.3', state: 'governed', sandbox: 'on' },
  { every: 28, agent: 'codex', version: '0.177.3', state: 'not_set_up' },
  { every: 11, agent: 'copilot', version: '1.0.102', state: 'governed' },
  { every: 23, agent: 'opencode', version: '2.2.5', state: 'not_set_up' },
] as const;

export function agentsOn(deviceIndex: number): (typeof INSTALLED)[number][] {
  return INSTALLED.filter(({ every }) => (deviceIndex + 1) % every === 0);
}

/** Idle devices report too, because this report does not expire. */
export const coverageSample: Sample = {
  async seed(demo) {
    const reports = [...demo.deviceCredentials, ...demo.idleCredentials].map((credential, at) => {
      const isWindows = demo.platforms.get(credential) === 'windows';
      // Claude Code has no sandbox on Windows.
      const agents = agentsOn(at).map((one) =>
        isWindows && one.agent === 'claude-code' ? { ...one, sandbox: 'off' as const } : one,
      );
      return report(demo, credential, COVERAGE_REPORT_KIND, coverageFacts(agents));
    });
    await Promise.all(reports);
  },
};
