/**
 * The server's options for the release controller's timing, and for the forge: the GitHub or Gitea
 * repository in which Halos opens pull requests.
 */

import { defineOptions } from '#command-line/options/module-options.js';
import type { GivenOptions, OptionSpec } from '#command-line/options/option-table.js';
import { parseDurationMs, readPath } from '#command-line/options/option-values.js';
import { HOUR_MS } from '#runtime/time/units.js';

export interface ControllerTiming {
  readonly tickMs: number;
  /** How long a change must stay in the leader's policy before it applies. */
  readonly delayMs: number;
}

/** The delay is two polls of the Helm chart's git-sync sidecar. */
export const CONTROLLER_DEFAULTS: ControllerTiming = { tickMs: 5_000, delayMs: 60_000 };

const group = 'Experiments and rollouts';

export const forgeOptions = defineOptions({
  name: 'forge',
  flags: [
    {
      name: 'forge-file',
      value: 'FILE',
      group,
      help: 'YAML file that names the GitHub or Gitea repository for pull requests (default: none)',
    },
  ],
  // Without a file, proposed changes are only displayed.
  parse: (given) => ({ file: readPath(given, 'forge-file') ?? null }),
  paths: ({ file }) => [file],
  forActors: async ({ file }) => {
    if (file === null) return undefined;
    // Loaded lazily, because it imports the YAML parser and the schema validator.
    const { readForgeFile } = await import('#delivery/pull-requests/forge-file.js');
    return readForgeFile(file);
  },
});

const TIMING_FLAGS = [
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

export const controllerOptions = defineOptions({
  name: 'controller',
  flags: TIMING_FLAGS,
  parse: readControllerTiming,
  forActors: (timing) => timing,
});

function readControllerTiming(
  given: GivenOptions<(typeof TIMING_FLAGS)[number]['name']>,
): ControllerTiming {
  const read = (name: 'release-tick' | 'release-delay', minMs: number, maxMs: number) => {
    const text = given.text(name);
    return text === undefined
      ? undefined
      : parseDurationMs(given.origin(name), text, { minMs, maxMs });
  };
  return {
    tickMs: read('release-tick', 50, 60_000) ?? CONTROLLER_DEFAULTS.tickMs,
    delayMs: read('release-delay', 0, HOUR_MS) ?? CONTROLLER_DEFAULTS.delayMs,
  };
}
