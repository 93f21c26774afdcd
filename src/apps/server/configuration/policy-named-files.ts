/**
 * Lists the files outside the policy directory that the active policy names, such as webhook
 * secrets. The server rereads them, so `ConfigurationWatch` reports those that become unusable.
 */

import { workloadsFile } from '#actors/agents/settings.js';
import { readInside } from '#actors/agents/tokens/jwks-source.js';
import { readNamedFile } from '#actors/connections/oauth/guarded-request.js';
import { connectionsFile } from '#actors/connections/settings.js';
import { releasesFile } from '#actors/releases/settings.js';
import { requestsFile } from '#actors/requests/settings.js';
import { readWebhookSecret } from '#command-line/files/webhook-secret.js';
import { AcceptedSettings, type SharedSettings } from '#storage/writes/accepted-settings.js';
import type { ServeOptions } from '../options.js';
import type { ReloadedFile } from './reloaded-files.js';

export function policyNamedFiles(
  { modules }: ServeOptions,
  shared: SharedSettings,
): ReloadedFile[] {
  const settings = new AcceptedSettings();
  settings.accept(shared);
  const readForWorkload = (path: string) => readInside(modules.agents.filesDir, path);
  const readKeySet = async (path: string): Promise<string> => {
    const { keySetOf } = await import('#actors/agents/tokens/issuer-keys.js');
    const text = await readForWorkload(path);
    keySetOf(text);
    return text;
  };
  const { workloads } = settings.of(workloadsFile);
  const webhooks = [settings.of(releasesFile).webhook, settings.of(requestsFile).webhook];
  return [
    ...filesOf(
      workloads.map(({ jwksFile }) => jwksFile),
      readKeySet,
    ),
    ...filesOf(
      workloads.flatMap(({ caFile, tokenFile }) => [caFile, tokenFile]),
      readForWorkload,
    ),
    ...filesOf(
      webhooks.flatMap((one) => [one?.secretFile, one?.previousSecretFile]),
      readWebhookSecret,
    ),
    ...filesOf(
      [...settings.of(connectionsFile).values()].flatMap((one) => [
        one.client?.secretFile,
        one.proxyKeyFile,
      ]),
      (path) => readNamedFile(modules.connections, path),
    ),
  ];
}

function filesOf(
  paths: readonly (string | undefined)[],
  read: ReloadedFile['read'],
): ReloadedFile[] {
  return [...new Set(paths)].flatMap((path) => (path === undefined ? [] : { path, read }));
}
