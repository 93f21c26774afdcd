/** Checks each client that `halod setup` or an administrator has configured. */
import { dirname, join } from 'node:path';
import { shellWord } from '#cli/program/shell-word.js';
import { type Finding, note, problem } from '#coding-agents/finding.js';
import { CODING_AGENTS, type CodingAgent } from '#coding-agents/names.js';
import { DIAGNOSIS_PARTS } from '#coding-agents/registry/diagnosis.js';
import { PRODUCTS } from '#coding-agents/registry/product.js';
import { SETUP_PARTS } from '#coding-agents/registry/setup.js';
import { MODEL_AUDIENCE } from '#coding-agents/settings/commands.js';
import { halodHooks, isToolHook } from '#coding-agents/settings/hook-settings.js';
import { namesIn, readTable, tableOrEmpty } from '#coding-agents/settings/read-settings.js';
import { isSame, isTable, type Setting, valueAt } from '#coding-agents/settings/table.js';
import type { Device } from '../device.js';
import { launcherPath } from '../launcher.js';
import { isRejected } from '../server-client.js';
import { filesOf } from '../setup/machine.js';
import { ownSettings } from '../setup/own-settings.js';
import { recordedSettings } from '../setup/settings.js';
import type { StateDirectory } from '../state.js';
import { commandsIn, type InstalledCommand, tryCommand } from './installed-commands.js';
import { overridesOf, type Surroundings } from './overrides.js';

export interface ClientStatus {
  readonly client: CodingAgent;
  readonly file: string;
  readonly mode: 'gateway' | 'hooks-only';
  readonly findings: readonly Finding[];
}

export interface Inspection extends Surroundings {
  readonly state: StateDirectory;
}

export async function inspectClients(inspection: Inspection): Promise<ClientStatus[]> {
  const { state, host, environment } = inspection;
  const all = CODING_AGENTS.map(async (name) => {
    const isRecord = new RegExp(`^setup-${name}(-[0-9a-f]+)?\\.json$`);
    const records = namesIn(state.path).filter((one) => isRecord.test(one));
    const recorded = await Promise.all(
      records.map((one) => recordedSettings(join(state.path, one)).catch(() => [])),
    );
    const { file } = filesOf(name, environment);
    // Settings outlive their record if the state directory was deleted.
    if (!recorded.some((settings) => settings[0]?.file === file)) {
      recorded.push(ownSettings(file, await tableOrEmpty(file), state.path));
    }
    const files = recorded.map((settings) => settings[0]?.file);
    const found = await Promise.all([
      ...recorded.map((settings) => inspectPersonal(name, settings, files, inspection)),
      ...SETUP_PARTS[name].managedFiles(host).map((file) => inspectManaged(name, file, inspection)),
    ]);
    return found.flat();
  });
  return (await Promise.all(all)).flat();
}

/** `setUpFiles` are the main files of all of this client's setups. */
async function inspectPersonal(
  name: CodingAgent,
  settings: readonly Setting[],
  setUpFiles: readonly (string | undefined)[],
  inspection: Inspection,
): Promise<ClientStatus[]> {
  const { environment, host, device } = inspection;
  const file = settings[0]?.file;
  if (file === undefined) return [];
  const { title } = PRODUCTS[name];
  const { directoryVariable } = SETUP_PARTS[name].files;
  const part = DIAGNOSIS_PARTS[name];
  const gatewayUrl = settings.map(part.gatewayIn).find((url) => url !== undefined);
  const hasHook = settings.some(isToolHook);
  const active = filesOf(name, environment).file;
  const variable = file === active ? '' : `${directoryVariable}=${shellWord(dirname(file))} `;
  const command = `halod setup ${name}${gatewayUrl === undefined ? ' --hooks-only' : ''}`;
  const fix = `Run \`${variable}${command}\` again.`;
  const findings: Finding[] = [];
  let namesNode = false;
  if (!setUpFiles.includes(active)) {
    const how = environment[directoryVariable] ? 'Because of' : 'Without';
    const text = `${how} ${directoryVariable}, ${title} reads ${active}, which is not set up.`;
    findings.push(problem(text, `Run \`${command}\` in this shell.`));
  }
  for (const path of new Set(settings.map((one) => one.file))) {
    const table = await readTable(path).catch((error: Error) => {
      findings.push(problem(`${title} ${error.message.split(';')[0]}.`, 'Correct the file.'));
    });
    if (table === undefined) continue;
    for (const setting of settings.filter((one) => one.file === path && one.path[0] !== 'hooks')) {
      if (includes(valueAt(table, setting.path), setting.value)) continue;
      const isOptional = setting.path.some((key) => part.optionalKeys.includes(key));
      const text = `${setting.path.join('.')} in ${path} has changed since setup.`;
      findings.push((isOptional ? note : problem)(text, fix));
    }
    if (hasHook && path === file && halodHooks(table).length === 0) {
      findings.push(problem(`The hook is missing from ${file}.`, fix));
    }
    const commands = commandsIn(name, table);
    namesNode ||= commands.some(({ command }) => !usesLauncher(command, inspection.state));
    const trials = commands.map((one) => tryCommand(one, { environment, device, fix }));
    findings.push(...(await Promise.all(trials)).flat());
  }
  const overrides = await overridesOf({ name, file, gatewayUrl, hasHook }, inspection);
  findings.push(...overrides);
  if (gatewayUrl === undefined && device !== undefined)
    findings.push(...(await agentFindings(name, device)));
  if (hasHook) {
    const variables = {
      ...environment,
      ...(file !== active && { [directoryVariable]: dirname(file) }),
    };
    findings.push(...((await part.hookFindings?.(file, variables, host.clock, fix)) ?? []));
  }
  if (namesNode && host.platform !== 'win32' && findings.length === 0) {
    findings.push(note('These settings name Node’s path, so upgrading Node can break them.', fix));
  }
  if (gatewayUrl !== undefined) findings.push(...((await part.sessionFindings?.(file)) ?? []));
  return [{ client: name, file, mode: gatewayUrl ? 'gateway' : 'hooks-only', findings }];
}

/** Without a token helper, nothing else shows that the hook will deny every call. */
async function agentFindings(agent: CodingAgent, device: Device): Promise<Finding[]> {
  try {
    await device.agentToken({ agent, audiences: [MODEL_AUDIENCE] });
    return [];
  } catch (error) {
    if (!isRejected(error, 'agent_killed', 'principal_not_own')) return [];
    return [problem(`Halos denies ${agent}: ${error.message}`, 'Ask your Halos administrator.')];
  }
}

function usesLauncher(command: InstalledCommand['command'], state: StateDirectory): boolean {
  const path = launcherPath(state);
  return typeof command === 'string' ? command.startsWith(shellWord(path)) : command[0] === path;
}

async function inspectManaged(
  name: CodingAgent,
  file: string,
  inspection: Inspection,
): Promise<ClientStatus[]> {
  const { environment, device } = inspection;
  const commands = commandsIn(name, await tableOrEmpty(file));
  if (commands.length === 0) return [];
  const fix = `Put \`halod\` and \`node\` on your PATH, or have an administrator fix ${file}.`;
  const trials = commands.map((one) => tryCommand(one, { environment, device, fix }));
  const gatewayUrl = commands.find((one) => one.gatewayUrl)?.gatewayUrl;
  const hasHook = commands.some(({ isHook }) => isHook);
  const findings = [
    ...(await Promise.all(trials)).flat(),
    ...(await overridesOf({ name, file, gatewayUrl, hasHook }, inspection)),
    ...(gatewayUrl === undefined && device !== undefined ? await agentFindings(name, device) : []),
  ];
  return [{ client: name, file, mode: gatewayUrl ? 'gateway' : 'hooks-only', findings }];
}

/** The user may add keys to a table that setup wrote. */
function includes(current: unknown, written: unknown): boolean {
  if (!isTable(current) || !isTable(written)) return isSame(current, written);
  return Object.entries(written).every(([key, value]) => includes(current[key], value));
}
