/** Connection schemas, for HTTP and for messages between threads. */
import { optional, string } from 'superstruct';
import { fields, name, textLike, time, word, yesOrNo } from '../../../http/schema/schema.js';

export const serverName = textLike(/^\w[\w.-]{0,62}$/, 'a name', 'The name in `connections.yaml`.');

export const connection = fields({
  server: serverName,
  host: name('The host of the MCP server.'),
  status: word(
    ['connected', 'none', 'ended', 'retired'],
    '`ended`: the user must connect again. `retired`: the server is no longer declared.',
  ),
  connectedAt: optional(time('When the user last connected.')),
  page: string(),
});

export const disconnected = fields({
  revoked: yesOrNo('Whether the authorization server confirmed that it revoked the tokens.'),
});
