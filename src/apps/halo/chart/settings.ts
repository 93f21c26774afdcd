/**
 * For `halo chart`: converts each variable of `server.env` to the chart's values. `PLACEMENTS` has
 * a rule for each option that the chart knows, and any other becomes an extra argument.
 */
import { existsSync } from 'node:fs';
import { lstat, readdir, stat } from 'node:fs/promises';
import { basename, isAbsolute, join } from 'node:path';
import { SERVE_OPTIONS } from '#apps/server/options.js';
import { policyDirectoryOf } from '#command-line/files/setup-policy.js';
import { environmentName } from '#command-line/options/option-table.js';
import { isLoopback } from '#command-line/options/option-values.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { hasPolicyExtension } from '#policy/files/file-names.js';
import { durationMs } from '#runtime/time/duration.js';
import { entriesOf, WEBHOOK_SECRET_KEY } from '../backup/named-files.js';
import { DATABASE_MOUNT, mountedUrl } from './database.js';
import { flatten } from './named-files.js';
import { FileObject, type Release, readSetupFile } from './release.js';

interface Target {
  readonly release: Release;
  /** The servers' Secrets. */
  readonly secrets: FileObject;
  readonly database: FileObject;
  readonly directory: string;
}

/** Puts one option's value into the release. A path in `value` is absolute. */
type Placement = (value: string, target: Target) => void | Promise<void>;

const SECRETS_MOUNT = '/halos/secrets';
const ARCHIVE_CLAIM = 'halos-archive';

/**
 * Skips an option, because the conversion reads it from the parsed options or the pod has its own.
 */
const elsewhere: Placement = () => undefined;

/** The placement of each option, by name. */
const PLACEMENTS: Readonly<Record<string, Placement>> = {
  'signing-key-file': elsewhere,
  'admin-token-file': elsewhere,
  'database-url-file': elsewhere,
  dev: elsewhere,
  'sign-in-links': elsewhere,
  // A pod cannot write its policy.
  'policy-edits': elsewhere,
  // It applies only to the file backend of a setup.
  'expect-backups': elsewhere,
  listen: elsewhere,
  'metrics-listen': elsewhere,
  'gateway-listen': elsewhere,
  'ready-file': elsewhere,
  'checkpoint-file': elsewhere,
  'uwebsockets-dir': elsewhere,
  'public-url': valueAt('server.publicUrl'),
  'oidc-issuer': valueAt('server.oidc.issuer'),
  'oidc-client-id': valueAt('server.oidc.clientId'),
  'audit-archive-after': valueAt('server.auditRetention.archiveAfter'),
  'audit-delete-after': valueAt('server.auditRetention.deleteAfter'),
  'outbound-proxy': valueAt('server.outbound.proxy'),
  'outbound-no-proxy': valueAt('server.outbound.noProxy', listOf),
  'log-level': valueAt('server.logLevel'),
  'front-threads': valueAt('server.frontThreads', Number),
  'actor-threads': valueAt('server.actorThreads', Number),
  // In a setup, it exists for the gateway's long responses.
  'shutdown-grace': valueAt('gateway.shutdownGraceSeconds', secondsOf),
  'token-key-file': secretAt('server.secrets.tokenKey'),
  'connection-key-file': secretAt('server.secrets.connectionKey'),
  'oidc-client-secret-file': secretAt('server.secrets.oidcClientSecret'),
  'connection-files-dir': folderAt('server.connectionFiles', 'halos-connection-files'),
  'workload-files-dir': folderAt('server.workloadFiles', 'halos-workload-files'),
  'policy-dir': addPolicy,
  'audit-sinks-file': addSinks,
  'audit-archive-dir': valueAt('server.auditRetention.existingClaim', () => ARCHIVE_CLAIM),
  'egress-listen': (_, { release }) => {
    release.set('gateway.egress.enabled', true);
    release.warnings.push(
      'The egress proxy moves to halos-gateway-egress:8101, which only pods can reach.',
    );
  },
  'trusted-proxies': (value, { release }) => {
    // Loopback was the setup's Caddy.
    const networks = listOf(value).filter((one) => !isLoopback(one.replace(/\/\d+$/, '')));
    if (networks.length > 0) release.set('server.trustedProxies', networks);
  },
  'outbound-proxy-key-file': async (path, { release }) => {
    const secret = new FileObject('Secret', 'halos-outbound-proxy');
    release.attach('server.outbound.proxySecret', secret);
    secret.set('proxy-key', await readSetupFile(path));
  },
  'outbound-ca-file': async (path, { release }) => {
    const map = new FileObject('ConfigMap', 'halos-outbound-ca');
    release.attach('server.outbound.caConfigMap', map);
    map.set('ca.crt', await readSetupFile(path));
  },
  'database-direct-url-file': async (path, { release, database, directory }) => {
    const key = await database.add(path, await mountedUrl(database, path, directory));
    release.append('server.extraArgs', `--database-direct-url-file=${DATABASE_MOUNT}/${key}`);
  },
  'forge-file': async (path, { release, secrets }) => {
    const { text } = await flatten(path, (named) => secrets.add(named));
    const key = await secrets.add(path, text);
    release.append('server.extraArgs', `--forge-file=${SECRETS_MOUNT}/${key}`);
  },
};

export async function addSettings(
  target: Target,
  variables: Readonly<Record<string, string>>,
): Promise<void> {
  const names = new Set([...SERVE_OPTIONS.map(({ name }) => name), ...Object.keys(PLACEMENTS)]);
  for (const name of names) {
    const value = variables[environmentName(name)];
    if (value) await (PLACEMENTS[name] ?? extraArgument(name))(value, target);
  }
}

function valueAt(path: string, convert: (value: string) => unknown = String): Placement {
  return (value, { release }) => release.set(path, convert(value));
}

function secretAt(path: string): Placement {
  return async (file, { release, secrets }) => release.set(path, await secrets.add(file));
}

function folderAt(path: string, name: string): Placement {
  return async (folder, { release }) => {
    const secret = release.attach(`${path}.existingSecret`, new FileObject('Secret', name));
    for (const key of existsSync(folder) ? await readdir(folder) : []) {
      if (key.startsWith('.')) continue;
      const file = join(folder, key);
      if ((await stat(file)).isDirectory()) {
        throw new UsageError(`a Secret has no folders: move the files of ${file} into ${folder}`);
      }
      secret.set(key, await readSetupFile(file));
    }
  };
}

function extraArgument(name: string): Placement {
  return async (value, { release, secrets }) => {
    const isSwitch = SERVE_OPTIONS.some((one) => one.name === name && !('value' in one));
    if (isSwitch && ['false', '0'].includes(value)) return;
    const given = name.endsWith('-file') ? `${SECRETS_MOUNT}/${await secrets.add(value)}` : value;
    release.append('server.extraArgs', isSwitch ? `--${name}` : `--${name}=${given}`);
  };
}

async function addPolicy(path: string, { release, secrets }: Target): Promise<void> {
  const folder = policyDirectoryOf(path);
  const policy = new FileObject('ConfigMap', 'halos-policy');
  release.attach('server.policy.existingConfigMap', policy);
  const webhookSecrets = new Set<string>();
  for (const name of (await readdir(folder)).filter(hasPolicyExtension).sort()) {
    policy.set(name, await readSetupFile(join(folder, name)));
    for (const [key, value] of name.endsWith('.yaml') ? await entriesOf(join(folder, name)) : []) {
      if (WEBHOOK_SECRET_KEY.test(key) && isAbsolute(value)) webhookSecrets.add(value);
    }
  }
  // `halo policy sync` deploys a commit by replacing this link.
  if (basename(folder) === 'current' && (await lstat(folder)).isSymbolicLink()) {
    release.warnings.push(
      'The pods get a copy of the policy, which does not follow Git. To deploy later commits, ' +
        'set server.policy.gitSync, and server.policy.existingConfigMap to "".',
    );
  }
  // These keep their paths, so that the policy stays the same as in Git.
  for (const mountPath of webhookSecrets) {
    const subPath = await secrets.add(mountPath);
    release.append('server.extraVolumeMounts', { name: 'secrets', mountPath, subPath });
  }
}

async function addSinks(path: string, { release, secrets }: Target): Promise<void> {
  const { text, entries } = await flatten(path, (named) => secrets.add(named));
  release.set('server.secrets.auditSinks', await secrets.add(path, text));
  for (const { node } of entries.filter(({ key }) => key === 'path')) {
    release.warnings.push(
      `A sink writes to ${node.value}. It needs an absolute path on a volume that every replica ` +
        'mounts: see server.extraVolumes.',
    );
  }
}

function listOf(text: string): string[] {
  return text.split(/[\s,]+/).filter((one) => one !== '');
}

function secondsOf(text: string): number {
  return Math.ceil(durationMs(text, ['ms', 's', 'm', 'min', 'h', 'd']) / 1000);
}
