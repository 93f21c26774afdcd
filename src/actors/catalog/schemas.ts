/** What a gateway publishes about itself. */
import { array, optional } from 'superstruct';
import { CATALOG_LIMITS, STATUS_LIMITS } from '#client/catalog.js';
import { FEATURE_KINDS } from '#client/rejected-features.js';
import {
  count,
  fields,
  finiteNumber,
  listOf,
  name,
  opaque,
  textLike,
  time,
  word,
  yesOrNo,
} from '#http/schema/schema.js';
import { SETTINGS_LIMITS } from '#policy/changes/limits.js';

/**
 * A gateway's URL. Clients write it into settings and commands, so it has no special characters.
 */
const url = (description: string) =>
  textLike(
    /^https?:\/\/(?:[\w.-]{1,253}|\[[\da-f:.]{2,45}\])(?::\d{1,5})?(?:\/mcp\/\w[\w.-]{0,62})?$/,
    'an origin or the URL of an MCP route',
    description,
  );

const price = fields({
  input: finiteNumber('US dollars per million input tokens.'),
  output: finiteNumber('US dollars per million output tokens.'),
  cacheRead: optional(finiteNumber('US dollars per million cached input tokens.')),
  source: word(['file', 'catalog', 'fallback'], 'Where the price comes from.'),
  estimatedFrom: optional(name('For an estimate: the model of the same family whose price it is.')),
});

const model = fields({
  name: name('The name that kills, policies and budgets use, or a pattern.'),
  realName: optional(name('The name that a list of allowed models needs, if it is another one.')),
  provider: name('The provider’s name in `gateway.yaml`.'),
  failover: optional(listOf(name('A further provider, in order.'), 0, CATALOG_LIMITS.tools)),
  dialect: word(['openai', 'anthropic'], 'The API that clients use.'),
  maxInputTokens: count('The context window.'),
  providerTools: listOf(name('An allowed provider-run tool.'), 0, CATALOG_LIMITS.tools),
  price: optional(price),
  used: optional(yesOrNo('Whether a pattern has served a call to it with this configuration.')),
});

const failing = fields({
  provider: name('The provider whose last call failed.'),
  model: name('The model of that call.'),
  cause: name('A status, an error code of the gateway, or a cause such as `out_of_credit`.'),
});

const mcpServer = fields({
  name: textLike(/^\w[\w.-]{0,62}$/, 'a name', 'The name in `gateway.yaml`.'),
  url: url('Its URL at the gateway, which is also its audience.'),
});

export const publication = fields({
  url: url('Where clients reach the gateway.'),
  revision: name('Changes with the configuration.'),
  models: listOf(model, 0, CATALOG_LIMITS.models),
  mcp: listOf(mcpServer, 0, CATALOG_LIMITS.mcp),
  failing: optional(listOf(failing, 0, CATALOG_LIMITS.models)),
  showKillReasons: optional(yesOrNo('Whether a killed caller learns the reason.')),
  problem: optional(opaque(CATALOG_LIMITS.problem, 'Why a newer configuration is ignored.')),
});

export const catalog = fields({
  gateway: name('The gateway ID.'),
  name: name('The gateway’s name.'),
  publishedAt: time('When the gateway last published.'),
  ...publication.schema,
});

const setting = fields({
  name: opaque(SETTINGS_LIMITS.name, 'The file and the key, such as `gateway.yaml: decide`.'),
  value: opaque(SETTINGS_LIMITS.value, 'The value, without any secret.'),
  fingerprint: optional(name('A digest of the whole value, if `value` hides some of it.')),
});

export const reportedSettings = fields({
  settings: listOf(setting, 1, SETTINGS_LIMITS.count),
  commit: optional(name('The Git commit that has the gateway’s files, if any.')),
});

export const priceStatus = fields({
  source: word(
    ['bundled', 'installed', 'downloaded'],
    'The release, `halo prices update`, or `priceUpdates`.',
  ),
  datedAt: time('When the prices last changed. A download without a change leaves it as it is.'),
  checkedAt: optional(time('When the last download succeeded.')),
  automatic: yesOrNo('Whether `priceUpdates` is set.'),
  failures: count('Downloads that have failed in a row.'),
  error: optional(opaque(STATUS_LIMITS.reason, 'Why the last one failed.')),
  skipped: listOf(
    opaque(STATUS_LIMITS.reason, 'Why a price was skipped.'),
    0,
    STATUS_LIMITS.skipped,
  ),
  estimated: listOf(
    name('A model whose calls needed an estimate under these prices.'),
    0,
    STATUS_LIMITS.estimated,
  ),
});

export const processPrices = fields({
  gateway: name('The gateway ID.'),
  name: name('The gateway’s name.'),
  process: name('The process ID.'),
  host: name('The process’s host.'),
  ...priceStatus.schema,
});

const rejection = {
  kind: word(FEATURE_KINDS, 'A provider-run tool, a tier or model without a price, or a field.'),
  name: name('Its name in the request.'),
  lastAt: time('When it was last rejected.'),
};

export const reportedStatus = fields({
  prices: optional(priceStatus),
  rejected: listOf(
    fields({ ...rejection, model: name('The call’s model.'), caller: name('A user or an agent.') }),
    0,
    STATUS_LIMITS.rejected,
  ),
});

export const rejectedFeature = fields({
  ...rejection,
  kind: word(
    [...FEATURE_KINDS, 'route'],
    'A provider-run tool, a tier or model without a price, a field, or a missing route.',
  ),
  models: array(name('A model that it was requested with.')),
  callers: array(name('A user or an agent.')),
  setting: optional(name('The setting that allows it, if there is one.')),
});
