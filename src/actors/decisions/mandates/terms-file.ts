/** Reads the YAML file with a mandate's terms, for `halo mandate sign`. */

import { array, define, object, optional, refine } from 'superstruct';
import { loadConfigFile, USAGE_ERRORS } from '#command-line/files/config-file.js';
import { parseDurationMs } from '#command-line/options/option-values.js';
import { entityNamed } from '#policy/request/entity-name.js';
import { name, text, wholeNumber } from '#runtime/yaml/yaml-values.js';
import type { MandateClaims } from './jws.js';
import { LIFETIME_MAX_MS, USES_MAX } from './schemas.js';

export interface WrittenTerms {
  readonly claims: Pick<
    MandateClaims,
    'sub' | 'user' | 'actions' | 'resources' | 'uses' | 'budget'
  >;
  readonly seconds: number;
}

const entity = refine(
  text(1_024),
  'entity',
  (value) => entityNamed(value) !== undefined || 'must have the form Type::id',
);
const hasItems = (list: readonly unknown[]): true | string =>
  list.length > 0 || 'must not be empty';

const file = object({
  agent: entity,
  user: optional(name),
  actions: refine(array(name), 'actions', hasItems),
  resources: refine(array(entity), 'resources', hasItems),
  uses: wholeNumber(1, USES_MAX),
  budget: optional(object({ field: name, limit: wholeNumber(1) })),
  for: define<string>(
    'duration',
    (value) => typeof value === 'string' || 'must be a duration with a unit, such as 90m or 8h',
  ),
});

/** Reads the terms. Throws a `UsageError` for the first mistake. */
export async function readTerms(path: string): Promise<WrittenTerms> {
  // Warnings count too: `limit: 1.000` must not be signed as 1.
  const terms = await loadConfigFile(path, {
    parse: (yaml) => yaml.read(file),
    errors: USAGE_ERRORS,
  });
  const { agent, user, actions, resources, uses, budget } = terms;
  const ms = parseDurationMs(`${path}: for`, terms.for, { minMs: 1_000, maxMs: LIFETIME_MAX_MS });
  const claims = {
    sub: agent,
    actions,
    resources,
    uses,
    ...(user && { user }),
    ...(budget && { budget }),
  };
  return { claims, seconds: Math.floor(ms / 1000) };
}
