import { type Received, readAs } from '#cli/api/read-response.js';
import type { CommandGroup, CommandSpec } from '#cli/program/command.js';
import { wrappedFactsText } from '#cli/program/console.js';
import { type connectionCheck, connectionChecks } from './schemas.js';

const SCOPE_SOURCES: Readonly<Record<string, string>> = {
  configured: 'scope in connections.yaml',
  challenge: 'the MCP server’s challenge',
  metadata: 'all that the MCP server advertises; to request fewer, set scope in connections.yaml',
};

const CHECK: CommandSpec = {
  usage: 'check [server]',
  description: 'Show each server’s issuer and the scopes that users will be asked for',
  prepare: ({ words: [server] }) => {
    const query = server === undefined ? '' : `?server=${encodeURIComponent(server)}`;
    return async (api) => {
      const value = readAs(connectionChecks, await api.get(`/api/v1/connection-checks${query}`));
      const text = value.items.map(checkText).join('\n') || 'connections.yaml lists no server.\n';
      return { value, text, hasFailed: value.items.some(({ error }) => error !== undefined) };
    };
  },
};

export const CONNECTION_COMMANDS: CommandGroup = {
  name: 'connection',
  description: 'Check the sign-in of MCP servers that act as their user',
  commands: [CHECK],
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
