/**
 * Admits a caller to an MCP server, and returns the OAuth access token that its user has connected
 * for that server. No other route returns such a token. It is apart from other admissions, because
 * a refresh can take seconds and would delay their whole batch.
 *
 * An admission is the server's check of one call before a gateway forwards it. A connection is a
 * user's OAuth login at an MCP server, whose tokens Halos stores and refreshes.
 */
import { optional, string } from 'superstruct';
import type { CredentialKind } from '#actors/agents/credential-kind.js';
import { serverName } from '#actors/connections/schemas.js';
import { connectionsFile } from '#actors/connections/settings.js';
import { gateways } from '#actors/gateways/contract.js';
import type { Admission } from '#client/admissions/admission-types.js';
import {
  CONNECTION_STATUSES,
  type ConnectionAccess,
  type ConnectionRequest,
} from '#client/admissions/connection-types.js';
import { defineRoute, type RouteContext } from '#http/routes/route.js';
import { fields, name, word, yesOrNo } from '#http/schema/schema.js';
import { fieldProblem } from '#http/schema/validation.js';
import { USE_ACTION } from '#policy/request/gateway-actions.js';
import { admit } from './admit.js';
import { admission, admissionRequest } from './schemas.js';

const { id, credential, audience, clientAddress, requireAgent, requirePosture, budgets } =
  admissionRequest.schema;

type Needs = Pick<Parameters<typeof admit>[0], 'decision' | 'list' | 'recheck'>;

const connectionRequest = fields({
  id,
  credential,
  audience,
  clientAddress,
  requireAgent,
  requirePosture,
  budgets,
  server: serverName,
  rejected: optional(name('The `revision` of a token that the MCP server did not accept.')),
  statusOnly: optional(yesOrNo('Return only the status, without a decision or a token.')),
});

const connection = fields({
  status: word([...CONNECTION_STATUSES], 'Only `connected` has a token.'),
  page: string(),
  reason: optional(string()),
  renewalRejected: optional(yesOrNo('With `unavailable`: the user should connect again.')),
  token: optional(
    fields({
      url: string(),
      proxy: optional(string()),
      accessToken: string(),
      revision: name('Changes with the access token.'),
    }),
  ),
});

export const connectionRoute = (kinds: readonly CredentialKind[]) =>
  defineRoute({
    operationId: 'admitConnection',
    summary: 'Admit a caller to an MCP server with `mcp:use`, and get its user’s access token',
    method: 'POST',
    path: '/api/v1/admissions/connection',
    callers: ['gateway'],
    repeat: 'safe',
    fencing: 'none',
    isFrequent: true,
    // A refresh can take longer than one check of the gateway's token stays fresh.
    verifiesGatewayToken: true,
    asks: 'mutation',
    query: fields({
      before: optional(
        word(
          ['tool'],
          'The gateway will ask for `tool:call` before it uses the token. That decision covers ' +
            '`mcp:use`, so this request records only a denial.',
        ),
      ),
    }),
    body: {
      struct: connectionRequest,
      example: {
        id: 'call-1',
        credential: 'eyJhbGci',
        audience: 'https://gateway.example.com/mcp/issues',
        clientAddress: '192.0.2.7',
        server: 'issues',
      },
    },
    answers: [
      {
        status: 200,
        description: 'The admission, and for an admitted caller its user’s `connection`.',
        body: fields({ ...admission.schema, connection: optional(connection) }),
      },
    ],
    handle: async ({ body, query, caller }, context) => {
      const digest = caller.kind === 'gateway' ? (caller.tokenDigest ?? '') : '';
      const verifyGateway = () => context.ask(gateways).authenticate(digest);
      const gateway = await verifyGateway();
      const { server, rejected: _, statusOnly, ...checks } = body;
      // A credential that was issued for models or another server must not open this one.
      if (!checks.audience.endsWith(`/mcp/${server}`)) {
        throw fieldProblem('body', '/audience', 'must be the URL of this server at the gateway');
      }
      const resource = { type: 'Mcp_Server', id: server };
      const admitWith = (needs: Needs) => admit({ ...checks, ...needs }, gateway, context, kinds);
      const admitUse = async (): Promise<Admission> => {
        if (query.before === 'tool') {
          // The tool call's own decision will cover `mcp:use`, so recording an allow here would be
          // a duplicate. Check with a `list`, which records nothing and opens no approval. Only if
          // that denies the server, fall through to a decision, which records the denial.
          const listed = await admitWith({ list: { action: USE_ACTION, resources: [resource] } });
          if (!listed.admitted || listed.denied?.length === 0) return listed;
        }
        return admitWith({ decision: { action: USE_ACTION, resource } });
      };
      const result = await (statusOnly ? admitWith({ recheck: true }) : admitUse());
      if (!result.admitted) return { status: 200, body: result };
      const access = await accessOf(result.caller.user, body, context);
      // Again, because the gateway may have been revoked during a slow refresh.
      await verifyGateway();
      const page = context.connections.flow.pageOf(server);
      return { status: 200, body: { ...result, connection: { ...access, page } } };
    },
  });

async function accessOf(
  user: string | undefined,
  { server, rejected, statusOnly }: Pick<ConnectionRequest, 'server' | 'rejected' | 'statusOnly'>,
  { connections, settings }: RouteContext,
): Promise<ConnectionAccess> {
  const declared = settings.of(connectionsFile).get(server);
  if (declared === undefined) {
    return { status: 'misconfigured', reason: 'connections.yaml does not declare it' };
  }
  if (!connections.hasKey) {
    return { status: 'misconfigured', reason: 'the server has no --connection-key-file' };
  }
  if (user === undefined) return { status: 'no_user' };
  if (!statusOnly) return connections.tokens.obtain(user, declared, rejected);
  const { status } = await connections.tokens.obtain(user, declared);
  return { status };
}
