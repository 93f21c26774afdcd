/** What a model call's headers reveal about its client, repository and prompt. All untrusted. */
import type { IncomingMessage } from 'node:http';
import type { CallOrigin } from '#client/calls/call-record.js';
import { remoteName, reportedName } from '#coding-agents/hooks/remote-name.js';
import { ALL_GATEWAY_PARTS } from '#coding-agents/registry/gateway.js';
import { codingAgentOf } from '../http/coding-agents.js';
import { promptIdOf } from '../http/prompt-id.js';

/**
 * Captures the version in a user agent, such as `claude-cli/2.1.358`, `Codex Desktop/0.177.3` or
 * `opencode/latest/2.2.5/cli`.
 */
const VERSION =
  /^[^/]{1,64}\/(?:[a-z]{1,16}\/)?(\d{1,4}\.\d{1,4}\.\d{1,6}(?:-[a-z]{1,8}[.\d]{0,8})?)(?:[\s/]|$)/;

export function originOf(request: IncomingMessage): CallOrigin {
  const { headers } = request;
  const named = headers['x-halo-repository'];
  return {
    client: clientOf(request),
    repository: typeof named === 'string' ? reportedName(named) : repositoryOf(request),
    promptId: promptIdOf(headers),
  };
}

/** Returns the coding agent with its version, such as `codex/0.177.3`. */
export function clientOf(request: IncomingMessage): string | undefined {
  const agent = codingAgentOf(request);
  const version = agent && VERSION.exec(request.headers['user-agent'] ?? '')?.[1];
  return version ? `${agent}/${version}` : agent;
}

function repositoryOf({ headers }: IncomingMessage): string | undefined {
  let url: string | undefined;
  for (const part of ALL_GATEWAY_PARTS) url ??= part.remoteUrlOf?.(headers);
  return url === undefined ? undefined : remoteName(url);
}
