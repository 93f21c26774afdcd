/** Schemas of call records and spend reports, for HTTP and for messages between threads. */

import { array, optional, type Struct } from 'superstruct';
import { EVENT_BYTES_MAX } from '#audit/format/format.js';
import { CALL_KINDS, REASON_LENGTH_MAX } from '#client/calls/call-record.js';
import { CALL_RULES_MAX, RULE_ID } from '#client/calls/call-rules.js';
import {
  count,
  fields,
  finiteNumber,
  integerBetween,
  type Leaf,
  listOf,
  name,
  opaque,
  textLike,
  time,
  word,
  yesOrNo,
} from '#http/schema/schema.js';
import { callSummary, jobRun, LISTED_COMMAND_MAX } from '#summaries/schemas.js';

/** The largest amount: $100,000, or far more tokens than a call has. A day's sums stay exact. */
const AMOUNT_MAX = 1e11;
const amount = (description: string) => optional(integerBetween(0, AMOUNT_MAX, description));

const INPUT = 'Input tokens, including those read from or written to the provider’s cache.';
const CACHE_WRITE = 'Input tokens that were written to the cache for its default lifetime.';
const CACHE_WRITE_1H = 'Input tokens that were written to the cache for an hour.';
const TOOL_FEES = 'The part of the cost that is for the provider’s tools, such as web search.';

export const date = (description: string): Struct<string, Leaf> =>
  textLike(/^\d{4}-\d{2}-\d{2}$/, 'a date such as 2026-01-31', description);

export const ruleId = (description: string): Struct<string, Leaf> =>
  textLike(RULE_ID, 'the ID of a policy rule', description);

const ruleList = listOf(ruleId('A rule that stopped the call, or would have.'), 1, CALL_RULES_MAX);
const rules = optional(ruleList);

export const dimensions = {
  user: optional(name('The user, or the user whom the agent acts for.')),
  team: optional(name('The paying team.')),
  agent: optional(name('The agent.')),
  key: optional(name('The ID of the caller’s API key.')),
  model: optional(name('The model, as `gateway.yaml` names it.')),
  provider: optional(name('The model provider.')),
  tier: optional(name('Which of the model’s prices applied, such as `standard` or `fast`.')),
  repository: optional(name('Such as `github.com/acme/shop`, or `other`. Untrusted.')),
  client: optional(name('The coding agent’s version, such as `codex/0.177.3`. Untrusted.')),
};

export const sentCall = fields({
  requestId: textLike(/^[!-~]{1,128}$/, '1 to 128 visible ASCII characters', 'The request ID.'),
  at: time('When the call ended.'),
  kind: word(CALL_KINDS, 'What was called. `total` only adds to spend reports.'),
  outcome: name('`ok`, or an error code.'),
  ...dimensions,
  device: optional(name('The device ID.')),
  run: optional(jobRun),
  session: optional(name('The session ID that the client sent. Untrusted.')),
  promptId: optional(name('The prompt ID that the client sent. Untrusted.')),
  tool: optional(name('The tool, as SERVER/NAME for MCP.')),
  toolError: optional(yesOrNo('The call was forwarded, and the MCP server reported a failure.')),
  host: optional(name('The tunnel’s HOST:PORT.')),
  status: optional(integerBetween(100, 999, 'The provider’s HTTP status.')),
  reason: optional(opaque(REASON_LENGTH_MAX, 'Why the call was denied or ended.')),
  decision: optional(name('The audit ref of the policy decision.')),
  rules,
  budget: optional(name('The budget that was full.')),
  subject: optional(name('The subject of that budget.')),
  kill: optional(name('The kill that stopped the call, as KIND:ID.')),
  inputTokens: amount(INPUT),
  cachedTokens: amount('Input tokens that were read from the provider’s cache.'),
  cacheWriteTokens: amount(CACHE_WRITE),
  cacheWrite1hTokens: amount(CACHE_WRITE_1H),
  outputTokens: amount('Output tokens.'),
  microusd: amount('The cost in millionths of a US dollar.'),
  toolMicrousd: amount(TOOL_FEES),
  estimated: optional(yesOrNo('The provider reported no final usage, or a price is estimated.')),
  fallback: optional(yesOrNo('The model is charged at the fallback price.')),
  durationMs: amount('The duration of the call.'),
  firstByteMs: amount('The time until the provider’s response headers.'),
  calls: amount('For the kind `total`: how many calls it stands for.'),
});

export const call = fields({
  ...sentCall.schema,
  gateway: optional(name('The gateway ID.')),
  command: optional(
    opaque(
      EVENT_BYTES_MAX,
      'The masked text of an allowed command whose audit record has only its hash. Never below ' +
        `\`/me\`, and cut to ${LISTED_COMMAND_MAX} characters unless \`requestId\` is specified.`,
    ),
  ),
});

const keyNames = {
  keyName: optional(name('The name of the API key, unless it has been forgotten.')),
  keyOwner: optional(name('The user of that key.')),
};

/** `summary` is from the call's audit record. Never below `/me`, nor together with `command`. */
export const listedCall = fields({ ...call.schema, ...keyNames, summary: optional(callSummary) });

export const callSession = fields({
  session: name('The session ID that the client sent.'),
  user: dimensions.user,
  agent: dimensions.agent,
  firstAt: time('The end of its oldest call that is still kept.'),
  lastAt: time('The end of its latest call.'),
  calls: count('Calls of every kind.'),
  failed: count('Calls with an outcome other than `ok`.'),
  microusd: count('The cost of these calls.'),
  estimatedMicrousd: optional(count('The part of the cost that is estimated, if any.')),
});

export const damagedFiles = optional(
  array(opaque(4_096, 'A damaged activity file on the server, whose calls are skipped.')),
);

export const callReach = fields({
  okSince: optional(time('The oldest successful call that is kept.')),
  failedSince: optional(time('The oldest other call. At the limit, these are kept for longer.')),
  damagedFiles,
});

const measures = {
  calls: count('Model calls that used tokens.'),
  inputTokens: count(INPUT),
  cachedTokens: count('Input tokens that were read from the provider’s cache.'),
  outputTokens: count('Output tokens.'),
  microusd: count('The cost in millionths of a US dollar.'),
  estimatedMicrousd: count('The part of the cost whose usage or price is estimated.'),
  fallbackMicrousd: count('The part of the cost that used a fallback price.'),
  cacheWriteTokens: optional(count(CACHE_WRITE)),
  cacheWrite1hTokens: optional(count(CACHE_WRITE_1H)),
  toolMicrousd: optional(count(TOOL_FEES)),
  prompts: optional(
    count('Prompts that began here. Only by repository or client, as are the next.'),
  ),
  promptMicrousd: optional(count('The part of the cost whose calls had a prompt ID.')),
  microusdPerPrompt: optional(count('`promptMicrousd` divided by `prompts`.')),
  cachedShare: optional(finiteNumber('`cachedTokens` divided by `inputTokens`.')),
};

export const spendReport = fields({
  from: date('The first day, which is moved past deleted ones.'),
  to: date('The last day.'),
  keptSince: optional(date('The first day that is kept, if earlier ones were requested.')),
  zone: name('The time zone of the days.'),
  items: array(
    fields({
      day: optional(date('The day.')),
      ...dimensions,
      ...keyNames,
      other: optional(yesOrNo('The item sums the values that `top` left out.')),
      ...measures,
    }),
  ),
  total: fields(measures),
});
