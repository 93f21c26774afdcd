/** Listing, making and ending connections. None of these routes returns a token. */
import { array, optional, string } from 'superstruct';
import { roleMissing } from '#http/callers/caller-kinds.js';
import { httpProblems } from '#http/problems/problems.js';
import { paging } from '#http/routes/paging.js';
import { administrator, defineRoute, onlyUser, type UserCaller } from '#http/routes/route.js';
import { fields, textLike, userName } from '#http/schema/schema.js';
import { canonicalUser } from '#policy/request/user-name.js';
import { problemError } from '#runtime/problem.js';
import { requesterOf } from '../devices/requester.js';
import { directoryProblems } from '../directory/problems.js';
import { CALLBACK_PATH, PAGE_PATH } from './connect-flow.js';
import { connections, PAGE_MAX } from './contract.js';
import { findLeftovers } from './leftovers.js';
import { connectionProblems } from './problems.js';
import {
  connection,
  connectionChecks,
  disconnected,
  listedConnection,
  serverName,
} from './schemas.js';

const FLOW_PROBLEMS = [
  connectionProblems.connection_server_unknown,
  connectionProblems.connections_disabled,
  connectionProblems.connection_failed,
  connectionProblems.connection_declined,
];

const listConnections = defineRoute({
  operationId: 'listOwnConnections',
  summary: 'List the MCP servers that act as their user, and whether the caller has connected',
  method: 'GET',
  path: '/api/v1/me/connections',
  callers: ['session', 'device'],
  answers: [
    {
      status: 200,
      description: 'Each server, with the console `page` on which to connect.',
      body: fields({ items: array(connection) }),
    },
  ],
  handle: async ({ caller }, { connections }) => {
    const requester = requesterOf(caller);
    const user = requester.type === 'device' ? requester.user : requester.id;
    return { status: 200, info: { items: await connections.flow.list(user) } };
  },
});

const beginConnection = defineRoute({
  operationId: 'beginConnection',
  summary: 'Start connecting the signed-in user to an MCP server',
  method: 'POST',
  path: '/api/v1/me/connections/{server}',
  callers: ['session'],
  fencing: 'none',
  sample: { server: 'ops' },
  pathParameters: fields({ server: serverName }),
  answers: [
    {
      status: 200,
      description: 'The authorization URL. Only this session can complete it, within ten minutes.',
      body: fields({ url: string() }),
    },
  ],
  problems: FLOW_PROBLEMS,
  handle: async ({ caller, path }, { connections }) => {
    const url = await connections.flow.begin(caller as UserCaller, path.server);
    return { status: 200, body: { url } };
  },
});

const text = (description: string) => optional(textLike(/^/, 'text', description));

/** The OAuth callback. Another site redirects here, so `state` replaces the same-origin check. */
const finishConnection = defineRoute({
  operationId: 'finishConnection',
  summary: 'Complete a connection to an MCP server (OAuth callback)',
  method: 'GET',
  path: `${CALLBACK_PATH}/{server}`,
  callers: ['session'],
  sample: { server: 'ops' },
  asks: 'mutation',
  ignoresUnknown: true,
  problemLink: { href: PAGE_PATH, text: 'Back to your connections' },
  pathParameters: fields({ server: serverName }),
  query: fields({
    state: text('The state of the authorization URL.'),
    code: text('The authorization code.'),
    iss: text('The issuer of the response (RFC 9207).'),
    error: text('The error code, if the authorization failed.'),
  }),
  answers: [
    {
      status: 303,
      description: 'Connected, unless the issuer rejected the `offline_access` that Halos added.',
      headers: { location: 'The console, or an authorization URL without that scope.' },
    },
  ],
  problems: [
    ...FLOW_PROBLEMS,
    connectionProblems.connection_attempt_invalid,
    directoryProblems.user_inactive,
  ],
  handle: async ({ caller, path, query }, { connections }) => {
    const retry = await connections.flow.finish(caller as UserCaller, path.server, query);
    return { status: 303, headers: { location: retry ?? `${PAGE_PATH}?server=${path.server}` } };
  },
});

const endConnection = defineRoute({
  operationId: 'endConnection',
  summary: 'Delete and revoke a user’s tokens for an MCP server; users can end their own',
  method: 'DELETE',
  path: '/api/v1/users/{user}/connections/{server}',
  callers: ['session', 'admin'],
  fencing: 'removal',
  sample: { server: 'ops' },
  pathParameters: fields({ user: userName(), server: serverName }),
  answers: [{ status: 200, description: 'Halos has no such tokens now.', body: disconnected }],
  handle: async ({ caller, path }, { connections }) => {
    const user = canonicalUser(path.user);
    if ((onlyUser(caller) ?? user) !== user) throw roleMissing('admin');
    const key = { user, server: path.server };
    const revoked = await connections.flow.disconnect(key, administrator(caller));
    return { status: 200, body: { revoked } };
  },
});

const checkConnections = defineRoute({
  operationId: 'checkConnections',
  summary: 'Discover the sign-in of MCP servers, and show what a new connection would request',
  method: 'GET',
  path: '/api/v1/connection-checks',
  callers: ['admin'],
  repeat: 'slow',
  query: fields({ server: optional(serverName) }),
  answers: [{ status: 200, description: 'That server, or each one.', body: connectionChecks }],
  problems: [connectionProblems.connection_server_unknown],
  handle: async ({ query: { server } }, { ask, connections }) => {
    const [items, { found }] = await Promise.all([
      connections.flow.check(server),
      findLeftovers(ask, server),
    ]);
    if (server !== undefined && items.length + found.length === 0) {
      throw problemError(connectionProblems.connection_server_unknown);
    }
    return { status: 200, info: { items, ...(found.length > 0 && { leftovers: found }) } };
  },
});

const DOCUMENT_ID = /^[\w-]{43}$/;
const pages = paging<string>(
  'Users',
  { lengthMax: 43, write: (id) => id, read: (id) => (DOCUMENT_ID.test(id) ? id : undefined) },
  { standard: 100, most: PAGE_MAX },
);

const listAllConnections = defineRoute({
  operationId: 'listConnections',
  summary: 'List users’ connections to MCP servers, with their granted scopes',
  method: 'GET',
  path: '/api/v1/connections',
  callers: ['viewer'],
  query: fields({ user: optional(userName()), server: optional(serverName), ...pages.query }),
  answers: [
    {
      status: 200,
      description: 'All connections of some users. An empty page can still have a next page.',
      body: fields({ items: array(listedConnection), ...pages.next }),
    },
  ],
  problems: [httpProblems.cursor_invalid],
  handle: async ({ query }, { ask }) => {
    const user = query.user && canonicalUser(query.user);
    const page = await ask(connections).list({ user, server: query.server, ...pages.parse(query) });
    return { status: 200, info: { items: page.items, next: pages.nextOf(page.next) } };
  },
});

export const connectionRoutes = [
  listConnections,
  beginConnection,
  finishConnection,
  endConnection,
  checkConnections,
  listAllConnections,
];
