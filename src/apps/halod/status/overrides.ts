/** Finds the variables, files and profiles that take precedence over what setup wrote. */
import { dirname, join } from 'node:path';
import { type Finding, note, problem } from '#coding-agents/finding.js';
import { halodHooks } from '#coding-agents/settings/hook-settings.js';
import { isTable, type Table, valueAt } from '#coding-agents/settings/table.js';
import type { Device } from '../device.js';
import type { Host } from '../host.js';
import { CLIENTS, type ClientName, type Target } from '../setup/clients.js';
import { hasCodexLogin, managedFiles, namesIn, tableOrEmpty } from '../setup/machine.js';
import { networkFindings } from './network.js';

export interface Surroundings {
  readonly environment: Target['environment'];
  readonly host: Host;
  /** Undefined unless the server accepts the device. */
  readonly device: Device | undefined;
}

export interface Installed {
  readonly name: ClientName;
  readonly file: string;
  /** Undefined if the client's model calls do not go to a gateway. */
  readonly gatewayUrl: string | undefined;
  readonly hasHook: boolean;
}

type Source = readonly [file: string, table: Table];

const PROFILE = '.config.toml';

export async function overridesOf(
  installed: Installed,
  { environment, host, device }: Surroundings,
): Promise<Finding[]> {
  const { name, file, gatewayUrl } = installed;
  const { title, overrides } = CLIENTS[name];
  const variables = overrides
    .filter((one) => gatewayUrl !== undefined && environment[one])
    .map((one) =>
      problem(
        `${title} prefers the variable ${one} to the settings for Halos.`,
        `Run \`unset ${one}\`, and remove it from your shell’s profile.`,
      ),
    );
  const inFiles = name === 'codex' ? codexOverrides : claudeOverrides;
  const { env } = await tableOrEmpty(file);
  const ofClient = { ...environment, ...(isTable(env) && (env as Target['environment'])) };
  const hasOwnCa = (device?.caFile ?? device?.identity.ca) !== undefined;
  const network = networkFindings(name, gatewayUrl ?? '', ofClient, hasOwnCa);
  return [...variables, ...network, ...(await inFiles(installed, host))];
}

function read(files: readonly string[]): Promise<Source[]> {
  return Promise.all(
    [...new Set(files)].map(async (file) => [file, await tableOrEmpty(file)] as const),
  );
}

async function claudeOverrides(installed: Installed, host: Host): Promise<Finding[]> {
  const { name, file, gatewayUrl, hasHook } = installed;
  const managed = await read(managedFiles(name, host));
  const project = ['settings.json', 'settings.local.json'].map((one) =>
    join(host.directory(), '.claude', one),
  );
  const sources = [...new Map([...(await read([file, ...project])), ...managed])];
  const findings: Finding[] = [];
  const report = (source: string, key: string, effect: string): void => {
    const isManaged = managed.some(([one]) => one === source);
    const fix = isManaged ? 'Ask your administrator to remove it.' : 'Remove it.';
    findings.push(problem(`${key} in ${source} ${effect}.`, fix));
  };
  // Only managed settings can turn off a managed hook.
  const hasManagedHook = managed.some(([, table]) => halodHooks(table).length > 0);
  for (const [source, table] of hasHook ? (hasManagedHook ? managed : sources) : []) {
    if (table['disableAllHooks'] === true) report(source, 'disableAllHooks', 'turns off the hook');
  }
  for (const [source, table] of hasHook && !hasManagedHook ? managed : []) {
    const key = 'allowManagedHooksOnly';
    if (table[key] === true) report(source, key, 'turns off the hook');
  }
  for (const [source, table] of gatewayUrl === undefined ? [] : sources) {
    if (source === file) continue;
    const url = valueAt(table, ['env', 'ANTHROPIC_BASE_URL']) ?? gatewayUrl;
    const keys = [
      ...(String(table['apiKeyHelper'] ?? 'halod').includes('halod') ? [] : ['apiKeyHelper']),
      ...(url === gatewayUrl ? [] : ['ANTHROPIC_BASE_URL']),
      ...CLIENTS[name].overrides.filter((one) => valueAt(table, ['env', one])),
    ];
    for (const key of keys) report(source, key, 'overrides the settings for Halos');
  }
  return findings;
}

async function codexOverrides({ file, gatewayUrl, hasHook }: Installed): Promise<Finding[]> {
  const table = await tableOrEmpty(file);
  const findings: Finding[] = [];
  const hookSwitch = (settings: Table): string | undefined =>
    ['hooks', 'codex_hooks'].find(
      (key) => hasHook && valueAt(settings, ['features', key]) === false,
    );
  const key = hookSwitch(table);
  if (key) findings.push(problem(`features.${key} in ${file} turns off the hook.`, 'Remove it.'));
  for (const [name, source, profile] of await profilesOf(file, table)) {
    const provider = profile['model_provider'] ?? 'halos';
    const report = name === table['profile'] ? problem : note;
    const fix = (setting: string): string => `Remove ${setting} from that profile in ${source}.`;
    if (gatewayUrl !== undefined && provider !== 'halos') {
      const text = `The profile ${name} selects the provider ${provider} instead of Halos.`;
      findings.push(report(text, fix('model_provider')));
    }
    const off = hookSwitch(profile);
    if (off)
      findings.push(report(`The profile ${name} turns off the hook.`, fix(`features.${off}`)));
  }
  if (table['openai_base_url'] === `${gatewayUrl}/v1` && (await hasCodexLogin(file))) {
    const text =
      'A resumed session would send your ChatGPT login to the gateway, which rejects it.';
    findings.push(problem(text, 'Run `halod setup codex` again.'));
  }
  return findings;
}

/** A profile is a file of its own, or in older versions of Codex a table. */
async function profilesOf(
  file: string,
  { profiles }: Table,
): Promise<(readonly [name: string, file: string, settings: Table])[]> {
  const names = namesIn(dirname(file)).filter((name) => name.endsWith(PROFILE));
  const inFiles = names.map(async (name) => {
    const path = join(dirname(file), name);
    return [name.slice(0, -PROFILE.length), path, await tableOrEmpty(path)] as const;
  });
  const inTables = Object.entries(isTable(profiles) ? profiles : {}).flatMap(([name, settings]) =>
    isTable(settings) ? [[name, file, settings] as const] : [],
  );
  return [...inTables, ...(await Promise.all(inFiles))];
}
