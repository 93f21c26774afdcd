/**
 * The secret files that a server reads again whenever it needs them. Their users keep the last
 * valid content, on any thread and perhaps days later, so the main thread checks them all itself.
 */
import { secretFilesOf } from '#actors/audit-export/sink-secrets.js';
import { readClientSecret } from '#actors/sessions/sign-in/client-secret.js';
import { readDatabaseUrl } from '#command-line/files/private-file.js';
import { readProxyKey } from '#command-line/options/outbound-settings.js';
import { readForgeToken } from '#delivery/pull-requests/forge-file.js';
import { requireRenewable } from '#storage/postgres/connection/renewed-config.js';
import type { ActorSettings } from '../module-options.js';
import type { ServeOptions } from '../options.js';

export interface ReloadedFile {
  /** Its name in the audit log. Absent if replicas may differ, so that changes are not recorded. */
  readonly name?: string;
  readonly path: string;
  /** Rejects if the file is unusable, with a message that contains no secret. */
  read(path: string): Promise<string>;
}

export function reloadedFiles(
  { modules, outbound, backend }: ServeOptions,
  { auditSinks, forge }: ActorSettings,
): ReloadedFile[] {
  const urlFiles = backend.kind === 'file' ? [] : [backend.urlFile, backend.directUrlFile];
  const insecureTls = backend.kind !== 'file' && backend.insecureTls;
  return [
    {
      name: 'OIDC client',
      path: modules.signIn.provider?.clientSecretFile,
      read: readClientSecret,
    },
    { name: 'outbound proxy', path: outbound.proxyKeyFile, read: readProxyKey },
    { name: 'forge', path: forge?.tokenFile, read: readForgeToken },
    ...auditSinks.flatMap(secretFilesOf),
    ...urlFiles.map((path) => ({ path, read: databaseUrlReader(insecureTls) })),
  ].flatMap(({ path, ...file }) => (path ? { path, ...file } : []));
}

/**
 * Returns a reader for the database URL. Also checks the TLS files that the URL names, and that it
 * still names the same database.
 */
function databaseUrlReader(insecureTls: boolean): ReloadedFile['read'] {
  let first: ReturnType<typeof requireRenewable> | undefined;
  return async (path) => {
    const { clientConfig } = await import('#storage/postgres/connection/client-config.js');
    const url = await readDatabaseUrl(path);
    const config = clientConfig({ url, insecureTls });
    first = requireRenewable(config, first ?? config);
    return url;
  };
}
