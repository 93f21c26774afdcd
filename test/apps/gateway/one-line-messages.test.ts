/** While it retries, Claude Code shows an error's message only if its line fits the terminal. */
import type { IncomingMessage } from 'node:http';
import t from 'tap';
import { ERROR_STATUS, type ErrorCode, Rejection } from '#apps/gateway/errors.js';
import { oneLineMessage } from '#apps/gateway/http/coding-agents.js';

const requestOf = (userAgent: string, url = '/v1/messages') =>
  ({ url, headers: { 'user-agent': userAgent } }) as IncomingMessage;

t.test('every error that it retries names Halos within 80 columns', async (t) => {
  const retried = Object.keys(ERROR_STATUS)
    .map((code) => new Rejection(code as ErrorCode, ''))
    .filter(({ isTransient }) => isTransient);
  t.not(retried.length, 0);
  for (const rejection of retried) {
    const message = oneLineMessage(requestOf('claude-cli/2.1.358'), rejection);
    t.match(`* 503 ${message} - retrying in 37s - attempt 10/10`, /^(?=.*Halos).{1,80}$/);
  }
});

t.test('other clients and MCP calls keep the whole message', async (t) => {
  const rejection = new Rejection('provider_unreachable', '');
  t.equal(oneLineMessage(requestOf('codex_exec/0.177.3'), rejection), undefined);
  t.equal(oneLineMessage(requestOf('claude-cli/2.1.358', '/mcp/ops'), rejection), undefined);
});
