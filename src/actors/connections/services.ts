/** What an HTTP thread's routes use for connections. */

import type { RouteContext } from '#http/routes/route.js';
import { AccessTokens } from './access-tokens.js';
import { ConnectFlow, type FlowServices } from './connect-flow.js';
import { Grants } from './grants.js';
import type { ConnectionSettings } from './options.js';

declare module '#http/routes/route.js' {
  interface RouteContext {
    readonly connections: ConnectionService;
  }
}

export interface ConnectionService {
  readonly hasKey: boolean;
  readonly flow: ConnectFlow;
  readonly tokens: AccessTokens;
}

interface ConnectionThread extends FlowServices {
  /** `origin` is this server's, as browsers see it. */
  readonly connections: ConnectionSettings & { readonly origin: string };
}

export function createConnectionServices(
  thread: ConnectionThread,
): Pick<RouteContext, 'connections'> {
  const grants = new Grants(thread.connections, thread);
  return {
    connections: {
      hasKey: grants.vault.hasKey,
      flow: new ConnectFlow(grants, thread.connections.origin, thread),
      tokens: new AccessTokens(grants, thread),
    },
  };
}
