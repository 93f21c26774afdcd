/**
 * The wire format of admissions. The SDK's `admission-types.ts` mirrors it as types.
 *
 * An admission is the server's check of one call before a gateway forwards it. It can include a
 * policy `decision`, a `hold` that reserves budget, and a `list` of resources to filter by the
 * policy.
 */

import { array, optional, string } from 'superstruct';
import { AMOUNT_MAX, budget, holdItem, madeHold, UNITS } from '#actors/budgets/schemas.js';
import { mandateId } from '#actors/decisions/mandates/schemas.js';
import { caller, madeDecision, round } from '#actors/decisions/schemas.js';
import { reason } from '#actors/fleet/schemas.js';
import {
  BUDGET_SCOPES,
  LIKELY_CALLS_MAX,
  SUBJECT_KINDS,
} from '#client/admissions/admission-types.js';
import { CATALOG_LIMITS } from '#client/catalog.js';
import { PROFILE_AGENTS } from '#coding-agents/names.js';
import {
  count,
  fields,
  integerBetween,
  listOf,
  name,
  opaque,
  time,
  word,
  yesOrNo,
} from '#http/schema/schema.js';
import { ARGUMENTS_BYTES_MAX } from '#policy/request/arguments.js';
import { DAY_SECONDS } from '#runtime/time/units.js';
import { secretFormat } from '../secret-format-schema.js';

const LISTED_BUDGETS_MAX = 32;
const LISTED_RESOURCES_MAX = 1_000;

const aliases = optional(
  listOf(opaque(2_048, 'Another name of the model. It only restricts.'), 0, CATALOG_LIMITS.models),
);
const entity = fields({ type: name('The entity type.'), id: name('The entity ID.'), aliases });
const amount = optional(integerBetween(0, AMOUNT_MAX, 'The most that the call can use.'));
const likelyAmount = integerBetween(0, AMOUNT_MAX, 'With `metered`: hold this instead.');
const budgetRule = {
  name: name('The budget name.'),
  unit: word([...UNITS], 'The budget’s unit.'),
  per: word([...SUBJECT_KINDS], 'The part of the caller that is charged.'),
};

export const admissionRequest = fields({
  id: name('A unique ID, also of the hold. Repeating it holds and redeems nothing twice.'),
  credential: opaque(16_384, 'A device credential, agent token or API key. It is never recorded.'),
  audience: name('The audience that an agent token must have.'),
  clientAddress: opaque(1_024, 'The client’s address, after any `X-Forwarded-For` hops.'),
  requireAgent: optional(yesOrNo('A self-made API key needs a user whose agents may call models.')),
  requirePosture: optional(yesOrNo('Admit only a compliant device and its agents.')),
  appliesModelLists: optional(
    yesOrNo('The gateway applies `modelLists`. Otherwise they must allow each name of the model.'),
  ),
  recheck: optional(yesOrNo('For a running call: accept an expired token. Takes nothing else.')),
  budgets: optional(listOf(fields(budgetRule), 0, LISTED_BUDGETS_MAX)),
  decision: optional(
    fields({
      action: name('The action ID. The principal is the agent, or else the user.'),
      resource: entity,
      arguments: optional(opaque(ARGUMENTS_BYTES_MAX, 'A tool call’s arguments, as JSON text.')),
      approval: optional(name('The ref of an approval to redeem.')),
      mandate: optional(mandateId),
      round: optional(round),
    }),
  ),
  hold: optional(
    fields({
      model: name('The model that is called.'),
      aliases,
      amounts: fields({ microusd: amount, tokens: amount, requests: amount }),
      ttlSeconds: optional(integerBetween(1, DAY_SECONDS, 'How long to wait for usage.', 900)),
      metered: optional(yesOrNo('Admit while usage is below each limit, even if the hold is not.')),
      likely: optional(
        fields({
          microusd: likelyAmount,
          tokens: likelyAmount,
          calls: integerBetween(1, LIKELY_CALLS_MAX, 'Hold at least each limit divided by this.'),
        }),
      ),
      prompt: optional(
        opaque(128, 'The client’s ID of the prompt, for budgets with `per: prompt`.'),
      ),
      withUsage: optional(yesOrNo('Return `usage`.')),
    }),
  ),
  list: optional(
    fields({ action: name('The action ID.'), resources: listOf(entity, 1, LISTED_RESOURCES_MAX) }),
  ),
  callerTokenFor: optional(opaque(2_048, 'With `decision`: the audience of a `callerToken`.')),
});

const { pending: _pending, ...decision } = madeDecision.schema;

const killTarget = fields({ kind: name('A kill’s kind.'), id: name('Its target.') });

export const admission = fields({
  admitted: yesOrNo('Whether the call may be forwarded.'),
  code: optional(name('Why it is not admitted.')),
  detail: optional(string()),
  condition: optional(name('With `agent_token_revoked`: `token_revoked` or `holder_ended`.')),
  kill: optional(killTarget),
  retryable: optional(yesOrNo('Whether the same request may succeed later.')),
  caller: optional(caller),
  identity: optional(string()),
  expiresAt: optional(time('When the agent token expires.')),
  watch: optional(array(killTarget)),
  budgets: optional(
    array(
      fields({
        ...budgetRule,
        per: word([...BUDGET_SCOPES], 'The part of the caller that is charged, or its prompt.'),
        subject: optional(name('Absent if the caller has none.')),
        models: optional(array(name('A pattern of the models that it covers.'))),
        listed: optional(yesOrNo('Whether the request listed it.')),
        rolling: optional(yesOrNo('Whether its period is rolling.')),
      }),
    ),
  ),
  modelLists: optional(
    array(
      fields({
        of: word(['team', 'key'], 'What has the list.'),
        name: string(),
        models: array(name('A pattern of the models that it allows.')),
      }),
    ),
  ),
  keyLabel: optional(opaque(1_024, 'The name and owner of the API key.')),
  decidesModels: optional(
    yesOrNo('The schema declares `model:call`, so model calls need a decision.'),
  ),
  issuesAgentTokens: optional(yesOrNo('Users can obtain tokens for their agents.')),
  secretFormats: optional(array(secretFormat)),
  decision: optional(fields(decision)),
  hold: optional(fields({ id: name('The hold ID.'), items: array(holdItem) })),
  usage: optional(
    array(
      fields({
        budget: budgetRule.name,
        period: budget.schema.period,
        limit: count('The caller’s limit.'),
        settled: count('The usage without holds.'),
        resetAt: optional(time('When the oldest usage expires, or a call fits again.')),
      }),
    ),
  ),
  denied: optional(array(integerBetween(0, LISTED_RESOURCES_MAX, 'An index into `resources`.'))),
  callerToken: optional(string()),
  clientVersions: optional(
    array(
      fields({
        client: word([...PROFILE_AGENTS], 'The coding agent.'),
        minimum: optional(name('The oldest version that the device’s profile allows.')),
        maximum: optional(name('The newest version that it allows.')),
      }),
    ),
  ),
  items: optional(array(holdItem)),
  refusedBy: madeHold.schema.refusedBy,
  reasons: optional(array(reason)),
});
