/** What HTTP threads need beyond the options: a port, and keys that all replicas share. */
import { agentSettings } from '#actors/agents/options.js';
import { connectionSettings } from '#actors/connections/options.js';
import { signInSettings } from '#actors/sessions/sign-in/front-settings.js';
import type { Keyring } from '#audit/format/keyring.js';
import { systemRandom } from '#runtime/random.js';
import { proveFreePort } from '#runtime/threads/exclusive-port.js';
import type { ServeOptions } from './options.js';
import type { FrontOptions } from './services.js';

/** HKDF label of the key that fingerprints the bodies of idempotent requests. */
const IDEMPOTENCY_KEY_LABEL = 'halos/idempotency-body/v1';

export interface FrontResources
  extends Pick<FrontOptions, 'port' | 'hmacKey' | 'signIn' | 'agents' | 'connections'> {
  readonly url: string;
}

export async function resolveFrontResources(
  {
    listen: { host, port: requestedPort },
    signIn,
    agents,
    connections,
  }: Pick<ServeOptions, 'listen' | 'signIn' | 'agents' | 'connections'>,
  keyring: Keyring,
): Promise<FrontResources> {
  const port = await proveFreePort(host, requestedPort);
  const url = `http://${host.includes(':') ? `[${host}]` : host}:${port}`;
  return {
    port,
    url,
    hmacKey: keyring.derive(IDEMPOTENCY_KEY_LABEL).secret,
    signIn: await signInSettings(signIn, url, keyring),
    agents: await agentSettings(agents, signIn.publicUrl ?? url, systemRandom),
    connections: await connectionSettings(connections),
  };
}
