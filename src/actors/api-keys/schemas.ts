/** API key schemas, for HTTP and for messages between threads. */
import { array } from 'superstruct';
import { fields, name, opaque, time, userName, yesOrNo } from '#http/schema/schema.js';

const DAY_SECONDS = 86_400;
export const TTL_SECONDS_DEFAULT = 90 * DAY_SECONDS;
/** A forgotten key stops working within about a year. */
export const TTL_SECONDS_MAX = 366 * DAY_SECONDS;

export const apiKey = fields({
  id: name('The key ID.'),
  user: userName(),
  name: name('What the key is for.'),
  audiences: array(name('`halo:gateway` for models, `halo:egress`, or an MCP server’s URL.')),
  postureExempt: yesOrNo('Whether gateways with `requirePosture` admit it.'),
  createdBy: name('The admin token or user that created it.'),
  createdAt: time('When it was created.'),
  expiresAt: time('When it stops working.'),
});

export const createdApiKey = fields({
  ...apiKey.schema,
  key: opaque(256, 'The secret, which is shown only once.'),
});
