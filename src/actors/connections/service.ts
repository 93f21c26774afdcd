/** What an HTTP thread's routes use for connections. */
import { AccessTokens } from './access-tokens.js';
import { ConnectFlow, type FlowServices } from './connect-flow.js';
import { Grants } from './grants.js';
import { type ConnectionSettings, NO_CONNECTIONS } from './options.js';

export interface ConnectionService {
  readonly hasKey: boolean;
  readonly flow: ConnectFlow;
  readonly tokens: AccessTokens;
}

/** `origin` is this server's, as browsers see it. */
export function connectionService(
  settings: ConnectionSettings | undefined,
  origin: string,
  services: FlowServices,
): ConnectionService {
  const grants = new Grants(settings ?? NO_CONNECTIONS, services);
  return {
    hasKey: grants.vault.hasKey,
    flow: new ConnectFlow(grants, origin, services),
    tokens: new AccessTokens(grants, services),
  };
}
