/**
 * Tries the commands of a setup in the shells that the client uses. Each must start `halod` with
 * this state directory. It exits immediately, and neither calls the server nor writes a file.
 */
import type { CodingAgent } from '#coding-agents/names.js';
import { handlersOf, IGNORE_FAILURE, PROMPT_HOOKS } from '#coding-agents/settings/hook-settings.js';
import { isTable, type Setting, type Table, valueAt } from '#coding-agents/settings/table.js';
import { homeOf } from '../home.js';
import { runCommand } from '../run-command.js';
import { hookShells, isUsable, type Shell, systemShell } from '../shells.js';
import { commandsIn, type InstalledCommand } from '../status/installed-commands.js';
import type { DeviceContext } from './installations.js';
import { apply } from './table-edits.js';
import { TRIAL_OPTIONS, trialOutput } from './trial-output.js';

/** Throws if a command fails. Returns a warning for each shell that cannot run any command. */
export async function trySettings(
  name: CodingAgent,
  settings: readonly Setting[],
  { state, environment: given, host }: DeviceContext,
): Promise<string[]> {
  const environment = { ...given, PATH: given['PATH'], HOME: homeOf(given) };
  const expected = trialOutput(state.path);
  const unusable = new Set<string>();
  const attempt = async ({ title, command }: InstalledCommand, shell?: Shell): Promise<void> => {
    const { out, failure } = await (shell === undefined
      ? runCommand([...command, ...TRIAL_OPTIONS.split(' ')], environment)
      : shell.run(`${command} ${TRIAL_OPTIONS}`));
    if (failure === undefined && out.includes(expected)) return;
    if (shell !== undefined && !(await isUsable(shell))) return void unusable.add(shell.name);
    const where = shell === undefined ? '' : ` in ${shell.name}`;
    const why = failure ?? `it does not start halod for ${state.path}`;
    throw new Error(`${title} fails${where}, so no settings were changed: ${why}`);
  };
  const trials = commandsOf(name, settings).flatMap((one) => {
    if (typeof one.command !== 'string') return attempt(one);
    const shells = one.isHook ? hookShells(environment, host) : [systemShell(environment, host)];
    return shells.map((shell) => attempt(one, shell));
  });
  for (const trial of await Promise.allSettled(trials)) {
    if (trial.status === 'rejected') throw trial.reason;
  }
  return [...unusable].map((shell) => `cannot run ${shell}, so the commands were not tried in it`);
}

function commandsOf(name: CodingAgent, settings: readonly Setting[]): InstalledCommand[] {
  const table: Table = {};
  for (const one of settings) apply(table, one);
  const prompts = [valueAt(table, PROMPT_HOOKS)].flat().flatMap(handlersOf).filter(isTable);
  return [
    ...commandsIn(name, table),
    ...prompts.map(({ command }) => ({
      title: 'The prompt hook',
      command: String(command).replace(IGNORE_FAILURE, ''),
      isHook: true,
    })),
  ];
}
