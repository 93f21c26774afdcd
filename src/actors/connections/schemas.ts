/** Connection schemas, for HTTP and for messages between threads. */
import { array, optional, string } from 'superstruct';
import {
  count,
  fields,
  name,
  textLike,
  time,
  userName,
  word,
  yesOrNo,
} from '#http/schema/schema.js';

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

export const listedConnection = fields({
  user: userName(),
  server: serverName,
  host: connection.schema.host,
  status: word(
    ['connected', 'ended', 'retired'],
    '`ended`: the user must connect again. `retired`: Halos has tokens for a name or a URL that ' +
      'is no longer declared.',
  ),
  connectedAt: time('When the user last connected.'),
  scopes: array(text('A granted scope. The list is empty if they are unknown.')),
  scopesAssumed: optional(
    yesOrNo('True if the granted scopes were not stored, so that `scopes` are the requested ones.'),
  ),
  excessScopes: optional(
    array(
      text(
        'A scope that is not configured. The list is present if the connection is too wide, and ' +
          'empty if its scopes are unknown.',
      ),
    ),
  ),
});

/** One server's connections that allow more than `connections.yaml` does now. */
export const leftoverConnections = fields({
  server: serverName,
  cause: word(['wider', 'retired'], 'They have further scopes, or their server was removed.'),
  total: count('The number of connections.'),
  users: array(userName()),
  scopes: array(text('One of the first ten scopes that are not configured.')),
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

export const connectionChecks = fields({
  items: array(connectionCheck),
  leftovers: optional(array(leftoverConnections)),
});

export const disconnected = fields({
  revoked: yesOrNo('Whether the authorization server confirmed that it revoked the tokens.'),
});
