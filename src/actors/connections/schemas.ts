/** Connection schemas, for HTTP and for messages between threads. */
import { array, optional, string } from 'superstruct';
import { fields, name, textLike, time, word, yesOrNo } from '#http/schema/schema.js';

export const serverName = textLike(/^\w[\w.-]{0,62}$/, 'a name', 'The name in `connections.yaml`.');

const text = (description: string) => textLike(/^/, 'text', description);

export const connection = fields({
  server: serverName,
  host: name('The host of the MCP server.'),
  status: word(
    ['connected', 'none', 'ended', 'retired'],
    '`ended`: the user must connect again. `retired`: the server is no longer declared.',
  ),
  renewalError: optional(
    text(
      'With `ended`: why the issuer rejected the last renewal. Halos has kept the grant, and ' +
        'tries it again at the next call.',
    ),
  ),
  connectedAt: optional(time('When the user last connected.')),
  page: string(),
});

export const connectionCheck = fields({
  server: serverName,
  error: optional(text('Why users cannot connect.')),
  warning: optional(text('Why tool calls may fail although users can connect.')),
  redirectUri: text('The redirect URI that a configured client must have.'),
  request: optional(
    fields({
      issuer: string(),
      authorizationEndpoint: string(),
      tokenEndpoint: string(),
      resource: optional(text('Absent with `resource: false`.')),
      scopes: array(string()),
      scopeSource: word(
        ['configured', 'challenge', 'metadata', 'none'],
        'Where the scopes other than `offline_access` come from. `metadata`: all that the MCP ' +
          'server advertises.',
      ),
    }),
  ),
});

export const connectionChecks = fields({ items: array(connectionCheck) });

export const disconnected = fields({
  revoked: yesOrNo('Whether the authorization server confirmed that it revoked the tokens.'),
});
