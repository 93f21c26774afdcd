/**
 * Parses and validates `releases.yaml`. A release is a value, such as a model or a prompt, that is
 * changed gradually. Each entry has:
 *
 * - `current`: the value that all traffic should get.
 * - `rollout.steps`: after `current` changes, the growing shares of traffic that get the new value.
 * - `experiment`: a candidate value to compare with `current`, on a fixed share of traffic.
 * - `metrics`: what is compared, and how much worse a new value may be.
 * - `force`: the units (sessions or devices) that always get a certain value, for testing.
 *
 * The schemas check each field, `checkRelease` checks how the fields relate, and `specOf` converts
 * an entry to the form that is stored.
 */

import {
  array,
  defaulted,
  define,
  type Infer,
  object,
  optional,
  record,
  type Struct,
  string,
} from 'superstruct';
import { checkWebhook, type WebhookSettings, webhook } from '#delivery/outbox/webhook.js';
import type { SettingsFile } from '#policy/files/settings-file.js';
import { durationMs } from '#runtime/time/duration.js';
import { DAY_MS } from '#runtime/time/units.js';
import type { YamlReader } from '#runtime/yaml/yaml-reader.js';
import { name, word } from '#runtime/yaml/yaml-values.js';

/** The most releases. It bounds the controller’s work in each pass, and what gateways poll. */
export const RELEASES_MAX = 100;
/** The most metrics per release, because each adds to the chance of a false rollback. */
const METRICS_MAX = 16;
const STEPS_MAX = 20;
/** The most forced units. They are for testers, and are searched on every evaluation. */
const FORCED_MAX = 1_000;
const DURATION_MAX_MS = 365 * DAY_MS;

/** IDs, experiment names and metric names appear in URLs and commands. */
const IDENTIFIER = /^[A-Za-z0-9][\w.-]{0,63}$/;
const IDENTIFIER_EXPECTED = '1 to 64 letters, digits, dots, hyphens and underscores';
const VALUE = /^[^\p{Cc}\p{Zl}\p{Zp}\p{Cs}]{1,256}$/u;
const VALUE_EXPECTED = 'a string of 1 to 256 characters on one line (put a number in quotes)';

function checked<T>(expected: string, test: (value: unknown) => boolean): Struct<T, null> {
  return define<T>(expected, (one) => test(one) || `must be ${expected}`);
}

function matching(pattern: RegExp, expected: string): Struct<string, null> {
  return checked(expected, (one) => typeof one === 'string' && pattern.test(one));
}

function numeric(expected: string, test: (value: number) => boolean): Struct<number, null> {
  return checked(expected, (one) => typeof one === 'number' && test(one));
}

const identifier = matching(IDENTIFIER, IDENTIFIER_EXPECTED);
const value = matching(VALUE, VALUE_EXPECTED);
const share = numeric('a number above 0 and below 1, such as 0.1', (one) => one > 0 && one < 1);
const duration = checked<string>(
  'a duration up to 365d, such as 30s, 15m, 1h or 14d',
  (one) => typeof one === 'string' && durationMs(one) <= DURATION_MAX_MS,
);
const metric = object({
  tolerance: defaulted(
    numeric('a number from 0 to 1000', (one) => one >= 0 && one <= 1_000),
    0.1,
  ),
  floor: defaulted(
    numeric('a positive number from 1e-12 to 1e15', (one) => one >= 1e-12 && one <= 1e15),
    0.005,
  ),
});
const step = object({ share, for: duration, gate: optional(word('manual', 'auto')) });
const release = object({
  id: identifier,
  current: value,
  metrics: optional(record(string(), defaulted(metric, {}))),
  experiment: optional(
    object({
      name: identifier,
      candidate: value,
      share,
      min: defaulted(duration, '1d'),
      max: defaulted(duration, '14d'),
    }),
  ),
  rollout: optional(object({ steps: optional(array(step)) })),
  force: optional(record(string(), array(name))),
});
const file = object({ releases: array(release), webhook: optional(webhook) });
type WrittenRelease = Infer<typeof release>;

/** A per-request mean for which lower is better. */
export interface MetricSpec {
  readonly name: string;
  /** The allowed increase, as a fraction of the current mean. */
  readonly tolerance: number;
  /** The smallest allowed increase, in the metric's unit. */
  readonly floor: number;
}

/** One release as the file specifies it. Plain JSON, because the controller stores it. */
export interface ReleaseSpec {
  readonly id: string;
  readonly current: string;
  /** Sorted by name, so that reordering them changes nothing. */
  readonly metrics: readonly MetricSpec[];
  readonly experiment?: {
    readonly name: string;
    readonly candidate: string;
    readonly share: number;
    readonly minMs: number;
    readonly maxMs: number;
  };
  readonly steps: readonly {
    readonly share: number;
    readonly forMs: number;
    readonly isManual: boolean;
  }[];
  readonly force: readonly { readonly value: string; readonly units: readonly string[] }[];
}

export interface ReleaseSettings {
  readonly releases: readonly ReleaseSpec[];
  readonly webhook?: WebhookSettings;
}

export const releasesFile: SettingsFile<ReleaseSettings> = {
  name: 'releases.yaml',
  absent: { releases: [] },
  read: (yaml) => {
    const written = yaml.read(file);
    if (written === undefined) return undefined;
    if (written.webhook !== undefined) checkWebhook(yaml, written.webhook);
    if (written.releases.length > RELEASES_MAX) {
      yaml.atPath(['releases', RELEASES_MAX], `more than ${RELEASES_MAX} releases`);
    }
    const seen = new Set<string>();
    for (const [index, one] of written.releases.entries()) {
      checkRelease(yaml, index, one, seen);
    }
    const releases = written.releases.map(specOf);
    return { releases, ...(written.webhook && { webhook: written.webhook }) };
  },
};

/** `seen` collects release IDs and experiment names, which commands use interchangeably. */
function checkRelease(
  yaml: YamlReader,
  index: number,
  entry: WrittenRelease,
  seen: Set<string>,
): void {
  const report = (message: string, ...path: (string | number)[]): void =>
    yaml.atPath(['releases', index, ...path], message);
  const { experiment, force = {} } = entry;
  const metrics = Object.keys(entry.metrics ?? {});
  const steps = entry.rollout?.steps ?? [];
  if (seen.has(entry.id)) report('another release or experiment has this name', 'id');
  seen.add(entry.id);
  if (metrics.length > METRICS_MAX) report(`more than ${METRICS_MAX} metrics`, 'metrics');
  for (const key of metrics.filter((key) => !IDENTIFIER.test(key))) {
    report(`a metric name must be ${IDENTIFIER_EXPECTED}`, 'metrics', key);
  }
  if (experiment !== undefined) {
    if (seen.has(experiment.name))
      report('another release or experiment has this name', 'experiment', 'name');
    seen.add(experiment.name);
    if (experiment.candidate === entry.current)
      report('the candidate must differ from current', 'experiment', 'candidate');
    if (durationMs(experiment.min) > durationMs(experiment.max))
      report('min must not exceed max (default: 1d and 14d)', 'experiment', 'min');
    if (metrics.length === 0) report('an experiment needs at least one metric', 'experiment');
  }
  if (steps.length > STEPS_MAX)
    report(`more than ${STEPS_MAX} steps`, 'rollout', 'steps', STEPS_MAX);
  for (const [at, { share }] of steps.entries()) {
    if (share <= (steps[at - 1]?.share ?? 0))
      report('each step needs a larger share than the one before', 'rollout', 'steps', at);
  }
  const units = Object.values(force).flat();
  if (units.length > FORCED_MAX) report(`more than ${FORCED_MAX} forced units`, 'force');
  if (new Set(units).size < units.length) report('a unit is listed more than once', 'force');
  if (!Object.keys(force).every((key) => VALUE.test(key)))
    report(`each key must be ${VALUE_EXPECTED}`, 'force');
}

function specOf({
  id,
  current,
  metrics = {},
  experiment,
  rollout,
  force = {},
}: WrittenRelease): ReleaseSpec {
  return {
    id,
    current,
    metrics: Object.entries(metrics)
      .map(([name, { tolerance, floor }]) => ({ name, tolerance, floor }))
      .sort((one, other) => (one.name < other.name ? -1 : 1)),
    ...(experiment && {
      experiment: {
        name: experiment.name,
        candidate: experiment.candidate,
        share: experiment.share,
        minMs: durationMs(experiment.min),
        maxMs: durationMs(experiment.max),
      },
    }),
    steps: (rollout?.steps ?? []).map((one) => ({
      share: one.share,
      forMs: durationMs(one.for),
      isManual: one.gate === 'manual',
    })),
    force: Object.entries(force).map(([value, units]) => ({ value, units })),
  };
}
