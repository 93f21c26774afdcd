import type { GivenOptions, OptionSpec } from '#cli/options/option-table.js';
import { parseDurationMs } from '#cli/options/option-values.js';

export interface ControllerTiming {
  readonly tickMs: number;
  /** How long a change must stay in the leader's policy before it applies. */
  readonly delayMs: number;
}

/** The delay is two polls of the Helm chart's git-sync sidecar. */
export const CONTROLLER_DEFAULTS: ControllerTiming = { tickMs: 5_000, delayMs: 60_000 };

const group = 'Experiments and rollouts';

export const RELEASE_OPTIONS = [
  {
    name: 'forge-file',
    value: 'FILE',
    group,
    help: 'YAML file that names the GitHub or Gitea repository for pull requests (default: none)',
  },
  {
    name: 'release-tick',
    value: 'TIME',
    group,
    help: 'Interval between evaluations of experiments and rollouts (default 5s)',
  },
  {
    name: 'release-delay',
    value: 'TIME',
    group,
    help: 'How long a change to releases.yaml must persist before it applies (default 60s)',
  },
] as const satisfies readonly OptionSpec<string>[];

export function readControllerTiming(
  given: GivenOptions<(typeof RELEASE_OPTIONS)[number]['name']>,
): ControllerTiming {
  const read = (name: 'release-tick' | 'release-delay', minMs: number, maxMs: number) => {
    const text = given.text(name);
    return text === undefined
      ? undefined
      : parseDurationMs(given.origin(name), text, { minMs, maxMs });
  };
  return {
    tickMs: read('release-tick', 50, 60_000) ?? CONTROLLER_DEFAULTS.tickMs,
    delayMs: read('release-delay', 0, 3_600_000) ?? CONTROLLER_DEFAULTS.delayMs,
  };
}
