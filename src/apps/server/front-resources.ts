/**
 * Prepares what HTTP threads need beyond the options: the URL, keys and the modules' settings. The
 * main thread runs this once at startup.
 */

import type { Keyring } from '#audit/format/keyring.js';
import { systemRandom } from '#runtime/random.js';
import { type ActorSettings, MODULE_OPTIONS } from './module-options.js';
import type { ServeOptions } from './options.js';
import type { FrontOptions } from './services.js';

/** HKDF label of the key that fingerprints the bodies of idempotent requests. */
const IDEMPOTENCY_KEY_LABEL = 'halos/idempotency-body/v1';

export interface FrontResources extends Pick<FrontOptions, 'port' | 'hmacKey' | 'modules'> {
  readonly url: string;
}

export async function resolveFrontResources(
  { listen, publicUrl, modules }: Pick<ServeOptions, 'listen' | 'publicUrl' | 'modules'>,
  port: number,
  keyring: Keyring,
  forActors: ActorSettings,
): Promise<FrontResources> {
  const { host } = listen;
  const url = `http://${host.includes(':') ? `[${host}]` : host}:${port}`;
  const startup = { origin: publicUrl ?? url, keyring, random: systemRandom };
  return {
    port,
    url,
    hmacKey: keyring.derive(IDEMPOTENCY_KEY_LABEL).secret,
    modules: await MODULE_OPTIONS.loadForHttp(modules, startup, forActors),
  };
}
