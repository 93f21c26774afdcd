/** What HTTP threads need beyond the options: a port, and keys that all replicas share. */
import { agentSettings } from '../actors/identity/agents/options.js';
import { signInSettings } from '../actors/identity/sessions/sign-in/front-settings.js';
import type { Keyring } from '../audit-format/keyring.js';
import { systemRandom } from '../runtime/random.js';
import { proveFreePort } from '../runtime/threads/exclusive-port.js';
import type { ServeOptions } from './options.js';
import type { FrontOptions } from './services.js';

/** Purpose of the key under which idempotent bodies are recognised (HKDF label). */
const IDEMPOTENCY_KEY_LABEL = 'halos/idempotency-body/v1';

/** Where this server is, and what its front threads are given. */
export interface FrontResources
  extends Pick<FrontOptions, 'port' | 'hmacKey' | 'signIn' | 'agents'> {
  readonly url: string;
}

/** Throws `CodedError`, as `proveFreePort` and `signInSettings` do. */
export async function resolveFrontResources(
  {
    listen: { host, port: asked },
    signIn,
    agents,
  }: Pick<ServeOptions, 'listen' | 'signIn' | 'agents'>,
  keyring: Keyring,
): Promise<FrontResources> {
  const port = await proveFreePort(host, asked);
  const url = `http://${host.includes(':') ? `[${host}]` : host}:${port}`;
  return {
    port,
    url,
    hmacKey: keyring.derive(IDEMPOTENCY_KEY_LABEL).secret,
    signIn: await signInSettings(signIn, url, keyring),
    agents: await agentSettings(agents, signIn.publicUrl ?? url, systemRandom),
  };
}
