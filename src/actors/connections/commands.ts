/** The `halo connection` commands. `check` is here, and the others are in `admin-commands.ts`. */

import { type Received, readAs } from '#command-line/api/read-response.js';
import type { CommandGroup, CommandSpec } from '#command-line/program/command.js';
import { wrappedFactsText } from '#command-line/program/console.js';
import { LIST, REVOKE } from './admin-commands.js';
import { leftoverCommand, leftoverDetail, leftoverTitle } from './leftover-text.js';
import { type connectionCheck, connectionChecks, type leftoverConnections } from './schemas.js';

const SCOPE_SOURCES: Readonly<Record<string, string>> = {
  configured: 'scope in connections.yaml',
  challenge: 'the MCP server’s challenge',
  metadata: 'all that the MCP server advertises; to request fewer, set scope in connections.yaml',
};

const CHECK: CommandSpec = {
  usage: 'check [server]',
  description: 'Show each server’s issuer and scopes, and the connections that allow more',
  prepare: ({ words: [server] }) => {
    const query = { server };
    return async (api) => {
      const value = readAs(
        connectionChecks,
        await api.call('GET /api/v1/connection-checks', { query }),
      );
      const blocks = [...value.items.map(checkText), ...(value.leftovers ?? []).map(leftoverText)];
      const text = blocks.join('\n') || 'connections.yaml lists no server.\n';
      return { value, text, hasFailed: value.items.some(({ error }) => error !== undefined) };
    };
  },
};

export const CONNECTION_COMMANDS: CommandGroup = {
  name: 'connection',
  description: 'List, check and revoke users’ connections to MCP servers',
  commands: [LIST, CHECK, REVOKE],
};

function checkText(check: Received<typeof connectionCheck>): string {
  const { server, error, warning, redirectUri, request } = check;
  const facts: [string, string | undefined][] = [
    ['server', server],
    ['result', error === undefined ? 'ok' : `failed: ${error}`],
    ['warning', warning],
    ['redirect URI', redirectUri],
    ['issuer', request?.issuer],
    ['authorization', request?.authorizationEndpoint],
    ['token', request?.tokenEndpoint],
    ['resource', request && (request.resource ?? 'not sent')],
    ['scopes', request && (request.scopes.join(' ') || 'the issuer’s default')],
    ['scopes from', request && SCOPE_SOURCES[request.scopeSource]],
  ];
  return wrappedFactsText(facts.filter((fact): fact is [string, string] => fact[1] !== undefined));
}

function leftoverText(leftovers: Received<typeof leftoverConnections>): string {
  return wrappedFactsText([
    ['server', leftovers.server],
    ['warning', `${leftoverTitle(leftovers)}. ${leftoverDetail(leftovers)}`],
    ['to end them', leftoverCommand(leftovers)],
  ]);
}
