/** Arranges the commands of `halo --help` by task. */
import type { Command } from 'commander';

/**
 * The commands by heading. The reference's generator finds a heading by its ending, "commands:".
 */
export const HELP_GROUPS: Readonly<Record<string, readonly string[]>> = {
  'Setup and operation commands:': [
    'init',
    'up',
    'status',
    'backup',
    'restore',
    'move-to-postgres',
    'chart',
    'gateway',
    'leader',
    'chaos',
  ],
  'Incident and audit commands:': ['kill', 'lift', 'calls', 'audit', 'command', 'finding'],
  'User and access commands:': [
    'user',
    'teams',
    'session',
    'login-link',
    'request',
    'key',
    'token',
    'connection',
  ],
  'Device commands:': ['devices', 'enroll-token', 'fleet', 'profile'],
  'Policy and approval commands:': [
    'policy',
    'exception',
    'check',
    'approvals',
    'approve',
    'deny',
    'withdraw',
    'mandate',
  ],
  'Cost and model commands:': ['spend', 'budget', 'limits', 'prices', 'exp'],
};
const OTHERS = 'Other commands:';

/**
 * Sorts the commands into their groups, so call it after all are declared. The help lists names
 * without arguments, so that most descriptions fit on their line.
 */
export function groupCommands(program: Command): void {
  const order = Object.values(HELP_GROUPS).flat();
  const rankOf = (command: Command): number => {
    const at = order.indexOf(command.name());
    return at < 0 ? order.length : at;
  };
  // Commander lists groups and commands in the order of this array.
  (program.commands as Command[]).sort((one, other) => rankOf(one) - rankOf(other));
  for (const command of program.commands) {
    const group = Object.entries(HELP_GROUPS).find(([, names]) => names.includes(command.name()));
    command.helpGroup(group?.[0] ?? OTHERS);
  }
  program
    .commandsGroup(OTHERS)
    .helpCommand('help [command]', 'Show the help of a command')
    .configureHelp({ ...program.configureHelp(), subcommandTerm: (command) => command.name() });
}
