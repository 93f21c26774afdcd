/** The services with which an HTTP thread's routes issue and verify agent tokens. */
import type { RouteContext } from '#http/routes/route.js';
import type { AgentSettings } from './options.js';
import { type AgentServices, AgentTokens } from './tokens/agent-tokens.js';

declare module '#http/routes/route.js' {
  interface RouteContext {
    readonly agentTokens: AgentTokens;
  }
}

export function createAgentServices(
  thread: AgentServices & { readonly agents: AgentSettings },
): Pick<RouteContext, 'agentTokens' | 'verifyAgent'> {
  const agentTokens = new AgentTokens(thread.agents, thread);
  return { agentTokens, verifyAgent: (token, audience) => agentTokens.credential(token, audience) };
}
