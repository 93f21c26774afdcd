/** Releases as string flags of the OpenFeature Remote Evaluation Protocol (OFREP). */
import { array, enums, optional } from 'superstruct';
import type { Variant } from '#client/releases/assignment.js';
import { HttpProblem } from '#http/problems/problem-details.js';
import type { Dialect } from '#http/routes/dialect.js';
import { defineRoute, type RouteCaller } from '#http/routes/route.js';
import { count, fields, jsonObject, name } from '#http/schema/schema.js';
import { type Evaluate, releases } from './contract.js';
import { releaseProblems } from './problems.js';

const { flag_unknown, targeting_key_missing } = releaseProblems;
const REASONS = {
  stable: 'STATIC',
  split: 'SPLIT',
  forced: 'TARGETING_MATCH',
  killed: 'DISABLED',
} as const;
const ERROR_CODES: Readonly<Record<string, string>> = {
  flag_unknown: 'FLAG_NOT_FOUND',
  targeting_key_missing: 'TARGETING_KEY_MISSING',
  body_invalid_json: 'PARSE_ERROR',
  validation_failed: 'INVALID_CONTEXT',
};

/** OFREP's error format. Clients require `key`, even if the request failed before it was read. */
const dialect: Dialect = {
  mediaType: 'application/json',
  problem: ({ code, status, title, detail = title, requestId, id: key = '' }) => ({
    status: status === 422 ? 400 : status,
    body: { key, errorCode: ERROR_CODES[code] ?? 'GENERAL', errorDetails: detail, code, requestId },
  }),
};

const flag = fields({
  key: name('The release ID.'),
  value: name('The value for this unit.'),
  variant: name('The same as `value`.'),
  reason: enums(Object.values(REASONS)),
  metadata: fields({
    run: optional(name('The run to report the outcome to. Absent if it does not count.')),
    arm: optional(enums(['current', 'candidate'])),
    reporter: optional(count('The reporter to report the outcome under.')),
  }),
});

const shared = {
  method: 'POST',
  callers: ['gateway'],
  repeat: 'safe',
  fencing: 'none',
  verifiesGatewayToken: true,
  isFrequent: true,
  dialect,
  asks: 'read',
  body: {
    struct: fields({ context: optional(jsonObject('Only `targetingKey`, the unit, is used.')) }),
    example: { context: { targetingKey: 'session-1' } },
    optional: true,
  },
} as const;

function inputOf(
  caller: RouteCaller,
  context: Record<string, unknown> | undefined,
  release?: string,
): Evaluate {
  const unit = context?.['targetingKey'];
  if (typeof unit !== 'string' || unit === '') {
    throw new HttpProblem(targeting_key_missing, {
      id: release ?? '',
      detail: targeting_key_missing.detail ?? '',
    });
  }
  if (caller.kind !== 'gateway') throw new Error('the route accepts callers other than gateways');
  return { gateway: caller.id, gatewayToken: caller.tokenDigest, release, unit };
}

function flagOf({ release: key, value, reason, run, arm, reporter }: Variant): object {
  return { key, value, variant: value, reason: REASONS[reason], metadata: { run, arm, reporter } };
}

const evaluateFlag = defineRoute({
  ...shared,
  operationId: 'evaluateFlag',
  summary: 'Evaluate one release as an OpenFeature flag',
  path: '/ofrep/v1/evaluate/flags/{key}',
  pathParameters: fields({ key: flag.schema.key }),
  answers: [{ status: 200, description: 'The unit’s value.', body: flag }],
  problems: [flag_unknown, targeting_key_missing],
  handle: async ({ caller, body, path: { key } }, { ask }) => {
    const [variant] = await ask(releases).evaluate(inputOf(caller, body.context, key));
    if (variant === undefined) throw new HttpProblem(flag_unknown, { id: key });
    return { status: 200, body: flagOf(variant) };
  },
});

const evaluateFlags = defineRoute({
  ...shared,
  operationId: 'evaluateFlags',
  summary: 'Evaluate all releases as OpenFeature flags',
  path: '/ofrep/v1/evaluate/flags',
  answers: [
    { status: 200, description: 'The unit’s values.', body: fields({ flags: array(flag) }) },
  ],
  problems: [targeting_key_missing],
  handle: async ({ caller, body }, { ask }) => {
    const variants = await ask(releases).evaluate(inputOf(caller, body.context));
    return { status: 200, body: { flags: variants.map(flagOf) } };
  },
});

export const ofrepRoutes = [evaluateFlag, evaluateFlags];
