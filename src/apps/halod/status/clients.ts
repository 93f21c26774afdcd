/** Checks each client that `halod setup` or an administrator has configured. */
import { dirname, join } from 'node:path';
import { shellWord } from '#cli/program/shell-word.js';
import { type Finding, note, problem } from '#coding-agents/finding.js';
import { codexHookState, halodHooks, isToolHook } from '#coding-agents/settings/hook-settings.js';
import { isSame, isTable, valueAt } from '#coding-agents/settings/table.js';
import type { Device } from '../device.js';
import { launcherPath } from '../launcher.js';
import { isRejected } from '../server-client.js';
import { CLIENTS, type ClientName, filesOf, MODEL_AUDIENCE } from '../setup/clients.js';
import {
  FORK_ADVICE,
  hasCodexLogin,
  hasCodexSessions,
  homeOf,
  managedFiles,
  namesIn,
  tableOrEmpty,
} from '../setup/machine.js';
import { ownSettings } from '../setup/own-settings.js';
import { readTable, recordedSettings, type Setting } from '../setup/settings.js';
import type { StateDirectory } from '../state.js';
import { commandsIn, type InstalledCommand, tryCommand } from './installed-commands.js';
import { overridesOf, type Surroundings } from './overrides.js';

export interface ClientStatus {
  readonly client: ClientName;
  readonly file: string;
  readonly mode: 'gateway' | 'hooks-only';
  readonly findings: readonly Finding[];
}

export interface Inspection extends Surroundings {
  readonly state: StateDirectory;
}

const HOOK_STATES = {
  disabled: 'The hook is disabled in Codex.',
  untrusted: 'Codex does not trust the hook, and skips it.',
  ignored: 'Codex does not load the hook: a setting of yours or your administrator’s prevents it.',
};

export async function inspectClients(inspection: Inspection): Promise<ClientStatus[]> {
  const { state, host, environment } = inspection;
  const all = (Object.keys(CLIENTS) as ClientName[]).map(async (name) => {
    const isRecord = new RegExp(`^setup-${name}(-[0-9a-f]+)?\\.json$`);
    const records = namesIn(state.path).filter((one) => isRecord.test(one));
    const recorded = await Promise.all(
      records.map((one) => recordedSettings(join(state.path, one)).catch(() => [])),
    );
    const { file } = filesOf(name, homeOf(environment), environment);
    // Settings outlive their record if the state directory was deleted.
    if (!recorded.some((settings) => settings[0]?.file === file)) {
      recorded.push(ownSettings(file, await tableOrEmpty(file), state.path));
    }
    const files = recorded.map((settings) => settings[0]?.file);
    const found = await Promise.all([
      ...recorded.map((settings) => inspectPersonal(name, settings, files, inspection)),
      ...managedFiles(name, host).map((file) => inspectManaged(name, file, inspection)),
    ]);
    return found.flat();
  });
  return (await Promise.all(all)).flat();
}

/** `setUpFiles` are the main files of all of this client's setups. */
async function inspectPersonal(
  name: ClientName,
  settings: readonly Setting[],
  setUpFiles: readonly (string | undefined)[],
  inspection: Inspection,
): Promise<ClientStatus[]> {
  const { environment, host, device } = inspection;
  const file = settings[0]?.file;
  if (file === undefined) return [];
  const { title, directoryVariable } = CLIENTS[name];
  const gatewayUrl = gatewayIn(settings);
  const hasHook = settings.some(isToolHook);
  const active = filesOf(name, homeOf(environment), environment).file;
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
      // These are the user's to change: without them, only an optional feature differs.
      const optional = ['web_search', 'CLAUDE_CODE_GATEWAY_HINT_HEADERS', CLIENTS[name].mcpKey];
      const isOptional = setting.path.some((key) => optional.includes(key));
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
  if (name === 'codex' && hasHook) {
    const variables = file === active ? environment : { ...environment, CODEX_HOME: dirname(file) };
    const hook = await codexHookState(file, variables, host.clock);
    if (hook !== undefined) findings.push(problem(HOOK_STATES[hook], hookFix(hook, fix)));
  }
  if (namesNode && host.platform !== 'win32' && findings.length === 0) {
    findings.push(note('These settings name Node’s path, so upgrading Node can break them.', fix));
  }
  if (name === 'codex' && gatewayUrl !== undefined) findings.push(...(await sessionFindings(file)));
  return [{ client: name, file, mode: gatewayUrl ? 'gateway' : 'hooks-only', findings }];
}

/** Without a token helper, nothing else shows that the hook will deny every call. */
async function agentFindings(agent: ClientName, device: Device): Promise<Finding[]> {
  try {
    await device.agentToken({ agent, audiences: [MODEL_AUDIENCE] });
    return [];
  } catch (error) {
    if (!isRejected(error, 'agent_killed', 'principal_not_own')) return [];
    return [problem(`Halos denies ${agent}: ${error.message}`, 'Ask your Halos administrator.')];
  }
}

async function sessionFindings(file: string): Promise<Finding[]> {
  if (!hasCodexSessions(file) || !(await hasCodexLogin(file))) return [];
  const text =
    'If you resume a session that began with your ChatGPT login, it bypasses the gateway.';
  return [note(text, FORK_ADVICE)];
}

function hookFix(state: keyof typeof HOOK_STATES, fix: string): string {
  return state === 'ignored' ? 'Check /hooks in Codex.' : `${fix} Or use /hooks in Codex.`;
}

function usesLauncher(command: InstalledCommand['command'], state: StateDirectory): boolean {
  const path = launcherPath(state);
  return typeof command === 'string' ? command.startsWith(shellWord(path)) : command[0] === path;
}

async function inspectManaged(
  name: ClientName,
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

function gatewayIn(settings: readonly Setting[]): string | undefined {
  for (const { path, value } of settings) {
    if (path[1] === 'ANTHROPIC_BASE_URL') return String(value);
    if (path[0] === 'model_providers' && isTable(value)) {
      return String(value['base_url']).replace(/\/v1$/, '');
    }
  }
  return undefined;
}

/** The user may add keys to a table that setup wrote. */
function includes(current: unknown, written: unknown): boolean {
  if (!isTable(current) || !isTable(written)) return isSame(current, written);
  return Object.entries(written).every(([key, value]) => includes(current[key], value));
}
