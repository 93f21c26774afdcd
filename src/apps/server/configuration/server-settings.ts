/** The server's own settings whose changes are audited. All replicas should have the same. */
import { basename } from 'node:path';
import { readText } from '#command-line/files/private-file.js';
import { formatDuration } from '#command-line/options/option-values.js';
import type { AdminToken } from '#http/callers/authorization.js';
import { type Setting, secretSetting, settingsOf, yamlSettings } from '#policy/changes/settings.js';
import type { ServeOptions } from '../options.js';
import type { KnownTokens } from '../token-files.js';

/** The settings that change only with a restart. */
export async function startupSettings(options: ServeOptions): Promise<Setting[]> {
  const { auditSinks, forge, auditRetention, signIn } = options.modules;
  const { archiveAfterMs, deleteAfterMs } = auditRetention ?? {};
  const settings = settingsOf('options', {
    'audit-archive-after': archiveAfterMs && formatDuration(archiveAfterMs),
    'audit-delete-after': deleteAfterMs && formatDuration(deleteAfterMs),
    'outbound-proxy': options.outbound.proxyUrl,
    'trusted-proxies': options.trustedProxies,
    oidc: signIn.provider ? { ...signIn.provider, clientSecretFile: undefined } : undefined,
  });
  for (const path of [auditSinks.file, forge.file]) {
    if (path !== null) settings.push(...yamlSettings(basename(path), await readText(path)));
  }
  return settings;
}

export function tokenSettings({ adminTokens, directoryTokens }: KnownTokens): Setting[] {
  return [...byName('admin access', adminTokens), ...byName('SCIM access', directoryTokens)];
}

/** Returns one setting per token name, which has several tokens during a rotation. */
function byName(file: string, tokens: readonly AdminToken[]): Setting[] {
  return [...new Set(tokens.map(({ name }) => name))].map((name) => {
    const own = tokens.filter((token) => token.name === name);
    const roles = own.map(({ role = 'admin' }) => `a token with the role ${role}`).sort();
    const digests = own.map(({ digest, role }) => `${digest} ${role}`).sort();
    return { ...secretSetting(`${file}: ${name}`, digests.join()), value: roles.join('\n') };
  });
}
