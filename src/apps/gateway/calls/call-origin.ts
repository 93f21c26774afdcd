/** What a model call's headers reveal about its client, repository and prompt. All untrusted. */
import type { IncomingMessage } from 'node:http';
import type { CallOrigin } from '#client/calls/call-record.js';
import { remoteName, reportedName } from '#coding-agents/hooks/remote-name.js';
import { isRecord, parseObject } from '#runtime/json.js';
import { codingAgentOf } from '../http/coding-agents.js';
import { promptIdOf } from '../http/prompt-id.js';

/** The first product of a user agent, such as `claude-cli/2.1.358` or `Codex Desktop/0.177.3`. */
const VERSION = /^[^/]{1,64}\/(\d{1,4}\.\d{1,4}\.\d{1,6}(?:-[a-z]{1,8}[.\d]{0,8})?)(?:\s|$)/;

export function originOf(request: IncomingMessage): CallOrigin {
  const { headers } = request;
  const agent = codingAgentOf(request);
  const version = VERSION.exec(headers['user-agent'] ?? '')?.[1];
  const named = headers['x-halo-repository'];
  return {
    client: agent && version ? `${agent}/${version}` : agent,
    repository:
      typeof named === 'string'
        ? reportedName(named)
        : codexRepository(headers['x-codex-turn-metadata']),
    promptId: promptIdOf(headers),
  };
}

/** As `halod` does, this prefers `origin` to the first remote. */
function codexRepository(header: unknown): string | undefined {
  const { workspaces } = (typeof header === 'string' && parseObject(header)) || {};
  const [workspace] = isRecord(workspaces) ? Object.values(workspaces) : [];
  const remotes = isRecord(workspace) ? workspace['associated_remote_urls'] : undefined;
  const url = isRecord(remotes) ? (remotes['origin'] ?? Object.values(remotes)[0]) : undefined;
  return typeof url === 'string' ? remoteName(url) : undefined;
}
