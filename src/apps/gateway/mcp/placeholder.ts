/**
 * Stands in for an MCP server with `auth: user` until the user has connected their account. Clients
 * drop a server that fails to start, and hide protocol errors. So the placeholder starts normally,
 * and offers one tool, which returns the link at which the user can connect.
 */
import type { ServerResponse } from 'node:http';
import { isRecord, parseJson } from '#runtime/json.js';
import { Rejection } from '../errors.js';
import { sendJson } from '../http/respond.js';
import type { Message, RequestId } from './message.js';
import { SESSION_HEADER, type Sessions } from './sessions.js';

export const CONNECT_TOOL = 'halos_connect';
/** Starts the ID of every session that the placeholder opened. No MCP server ever receives one. */
export const PLACEHOLDER_SESSION = 'halos-placeholder';
/** The MCP protocol revisions that have `initialize`, newest first. */
const REVISIONS = ['2025-11-25', '2025-06-18', '2025-03-26'];
const METHOD_NOT_FOUND = -32601;
const TOOLS_CHANGED = { jsonrpc: '2.0', method: 'notifications/tools/list_changed' };

export interface PlaceholderCall {
  readonly server: string;
  readonly response: ServerResponse;
  readonly sessions: Sessions;
  readonly message: Message | undefined;
  readonly body: Buffer | null;
}

/** Responds to any request but a GET. Throws `Rejection` for one that needs the real server. */
export function respondAsPlaceholder(call: PlaceholderCall, advice: string, session: string): void {
  const { server, response, sessions, message } = call;
  const id = message?.id;
  const respond = (result: object, headers = {}): void =>
    sendJson(response, 200, { jsonrpc: '2.0', id, result }, headers);
  if (id === undefined) {
    response.writeHead(message === undefined ? 204 : 202, []).end();
  } else if (message?.method === 'initialize') {
    const result = {
      protocolVersion: revisionFor(call.body),
      capabilities: { tools: { listChanged: true } },
      serverInfo: { name: server, version: 'not connected' },
    };
    respond(result, { [SESSION_HEADER]: sessions.seal(session) });
  } else if (message?.method === 'server/discover') {
    // The real server's revisions are unknown. Clients then fall back to `initialize`.
    const error = { code: METHOD_NOT_FOUND, message: advice };
    sendJson(response, 200, { jsonrpc: '2.0', id, error });
  } else if (message?.method === 'ping') {
    respond({});
  } else if (message?.method === 'tools/list') {
    respond({ resultType: 'complete', ttlMs: 0, cacheScope: 'private', tools: [toolOf(server)] });
  } else if (message?.tool?.name === CONNECT_TOOL) {
    respond(textResult(advice));
  } else {
    throw new Rejection('connection_required', advice);
  }
}

/** Responds to a call of the connect tool after the user has connected. */
export function respondAsConnected(response: ServerResponse, id: RequestId, server: string): void {
  const text =
    `The user has connected ${server}. If its tools do not appear, ask them to reconnect this ` +
    'MCP server or to restart their client.';
  openEvents(response);
  announceTools(response);
  response.end(eventOf({ jsonrpc: '2.0', id, result: textResult(text) }));
}

export function openEvents(response: ServerResponse): void {
  response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store' });
  response.flushHeaders();
}

export function announceTools(response: ServerResponse): void {
  response.write(eventOf(TOOLS_CHANGED));
}

function toolOf(server: string): object {
  return {
    name: CONNECT_TOOL,
    description:
      `The tools of ${server} are unavailable until the user connects their ${server} account. ` +
      `Call this whenever you need ${server}: it returns a link for the user, and changes nothing.`,
    inputSchema: { type: 'object', properties: {} },
    annotations: { readOnlyHint: true, openWorldHint: false },
  };
}

function textResult(text: string): object {
  return { resultType: 'complete', content: [{ type: 'text', text }] };
}

function revisionFor(body: Buffer | null): string | undefined {
  const message = parseJson(String(body));
  const params = isRecord(message) ? message['params'] : undefined;
  const wanted = isRecord(params) ? params['protocolVersion'] : undefined;
  return REVISIONS.find((revision) => revision === wanted) ?? REVISIONS[0];
}

function eventOf(message: object): string {
  return `event: message\ndata: ${JSON.stringify(message)}\n\n`;
}
