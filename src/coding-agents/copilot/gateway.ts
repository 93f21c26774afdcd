/** Copilot CLI's requests, and the errors that it shows to its user. */
import type { GatewayPart } from '../parts/gateway.js';

/** Failed Dependency. For a 401 or a 403, it replaces the message with advice about API keys. */
const SHOWN_STATUS = 424;

/** Its calls name neither their session nor their prompt. */
export const gateway: GatewayPart = {
  // `halod setup` sets this header.
  isSender: (headers) => headers['user-agent'] === 'copilot-cli',
  sessionHeaders: [],
  promptIdOf: () => undefined,
  isAutomaticTurn: () => false,
  statusOf: ({ status }) => (status === 401 || status === 403 ? SHOWN_STATUS : status),
  retriesRateLimits: true,
  repeatsReasoning: false,
  runsHook: () => false,
  hasSucceeded: () => false,
  cloudRewrites: [],
};
