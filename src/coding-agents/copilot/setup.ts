/**
 * The settings that `halod setup` writes to connect Copilot CLI to Halos: a file of hooks, and a
 * shell script with the variables that send model calls to the gateway.
 */
import { shellWord } from '#command-line/program/shell-word.js';
import { powerShellWord } from '#command-line/program/windows-word.js';
import type { SetupPart, Target } from '../parts/setup.js';
import { tokenLine } from '../settings/command-line.js';
import {
  directHookSettings,
  directHooksIn,
  MODEL_AUDIENCE,
  tokenCommand,
} from '../settings/commands.js';
import { type Setting, settingAt } from '../settings/table.js';
import { FILES, managedFiles, POLICY_FILE, scriptOf } from './files.js';
import { product } from './product.js';

export const BASE_URL = 'COPILOT_PROVIDER_BASE_URL';
export const KEY_COMMAND = 'COPILOT_PROVIDER_API_KEY_COMMAND';
export const MODEL = 'COPILOT_MODEL';
const TYPE = 'COPILOT_PROVIDER_TYPE';
/** The model for OpenAI's API. Copilot CLI requires one, and does not request a provider's list. */
const OPENAI_MODEL = 'gpt-5.4';
/**
 * The hook's wait for an approver. Copilot CLI shows nothing during it, and Esc takes effect only
 * afterward.
 */
const WAIT = ['--wait', '1m'];

export const setup: SetupPart = {
  files: FILES,
  managedFiles,
  settings,
  choicesIn(settings) {
    const variable = (name: string): unknown =>
      settings.find(({ path }) => path[0] === name)?.value;
    const url = variable(BASE_URL);
    const isOpenAi = variable(TYPE) === 'openai';
    return {
      gatewayUrl: typeof url === 'string' ? url.replace(/\/v1$/, '') : undefined,
      dialects: [isOpenAi ? 'openai' : 'anthropic'],
      allowsWebSearch: true,
    };
  },
  // Copilot CLI runs hooks without a shell, which would be needed to expand `$HOME`.
  canTravel: false,
  leftoversIn(file, table, isOwn) {
    if (isOwn(table[KEY_COMMAND]))
      return Object.keys(table).map((key) => settingAt(file, table, key));
    // The version must stay if the user has added hooks of their own.
    const handlers = Object.values(table['hooks'] ?? {}).flat();
    const isOnlyOwn = directHooksIn(file, table, isOwn).length === handlers.length;
    return isOnlyOwn && handlers.length > 0 && 'version' in table
      ? [settingAt(file, table, 'version')]
      : [];
  },
  remainingStep: ({ file }) => `One step remains. ${loadingAdvice(file)}`,
  vendor: 'GitHub Copilot',
  // The login is usually in the system's keychain.
  hasLogin: async () => true,
  managedSteps(file, settings, textOf) {
    const text = textOf(settings.filter((one) => one.file === file));
    return { checks: '', files: [{ mode: '644', path: POLICY_FILE, text }] };
  },
};

/**
 * Tells the user how to load the script of variables. `file` is the main settings file. The line is
 * harmless after `--undo` has removed the script.
 */
export function loadingAdvice(file: string): string {
  const script = scriptOf(file);
  const literal = powerShellWord(script);
  const line = script.endsWith('.ps1')
    ? `if (Test-Path ${literal}) { . ${literal} }`
    : `[ ! -f ${shellWord(script)} ] || . ${shellWord(script)}`;
  return `Add this line to your shell’s profile, and open a new terminal: ${line}`;
}

function settings(target: Target): Setting[] {
  const { file } = FILES.userFiles(target.home, target.environment);
  const hooks = [
    { file, path: ['version'], value: 1 },
    ...directHookSettings(target, file, ...WAIT),
  ];
  const { gatewayUrl, dialects: [dialect = product.dialects[0]] = [] } = target;
  if (gatewayUrl === undefined) return hooks;
  const isOpenAi = dialect === 'openai';
  const variables = {
    [BASE_URL]: isOpenAi ? `${gatewayUrl}/v1` : gatewayUrl,
    [TYPE]: dialect,
    ...(isOpenAi && { COPILOT_PROVIDER_WIRE_API: 'responses' }),
    [KEY_COMMAND]: tokenLine(tokenCommand(target, MODEL_AUDIENCE), target),
    // The default user agent is that of the provider's SDK, which other programs send too.
    COPILOT_PROVIDER_HEADERS: 'User-Agent: copilot-cli',
    [MODEL]: isOpenAi ? OPENAI_MODEL : product.defaultModel,
  };
  const script = scriptOf(file);
  return [
    ...hooks,
    ...Object.entries(variables).map(([name, value]) => ({ file: script, path: [name], value })),
  ];
}
