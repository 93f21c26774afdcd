/**
 * Supplies, on the server, the facts that `halod` 1.0 does not send. Some follow from the command
 * or path. For the others, an action gets two *readings*, the least and the most harmful, and the
 * user must confirm the call if they lead to different results.
 */

import { deletionOf } from '../shell/files.js';
import { printsInput } from '../shell/output.js';
import type { LocalAction } from './actions.js';
import { commandFacts } from './command-facts.js';
import type { Facts } from './facts.js';
import { assumedRepositories, GitCommands } from './git.js';
import { ANY_HOME, isWithin, pathFacts } from './places.js';

export const HALOD_OUTDATED_MESSAGE =
  'The halod on this device is too old to tell whether a rule applies. Update halod.';

/** An action with the least and the most harmful facts that it can have. */
export interface Readings {
  readonly best: LocalAction;
  readonly worst: LocalAction;
}

export function readingsOf(actions: readonly LocalAction[], directory: string): Readings[] {
  // A command's files follow it in the list.
  let command: LocalAction | undefined;
  return actions.map((action) => {
    if (action.action === 'shell:run') {
      command = action;
      return commandReadings(action);
    }
    const isFile = action.action.startsWith('file:');
    return isFile ? fileReadings(action, command, directory) : { best: action, worst: action };
  });
}

function commandReadings(action: LocalAction): Readings {
  const args = argumentsOf(action);
  const fromText = commandFacts(action.resource, args, () => '');
  const inRepository = (isWorst: boolean): Facts => {
    if (action.resource !== 'git' || fromText.dryRun) return {};
    const location = { after: () => ['.'], exists: () => false, isTemporary: () => false };
    const repositories = assumedRepositories(isWorst, isWorst ? undefined : '');
    const all = new GitCommands(location, repositories).factsOf(args, false);
    // A request has only one branch.
    if (all.length === 1) return all[0] ?? {};
    return isWorst ? { branch: '*', rewrites: all.some(({ rewrites }) => rewrites) } : {};
  };
  return {
    best: { ...action, ...fromText, ...inRepository(false) },
    worst: { ...action, ...fromText, ...inRepository(true), printed: true },
  };
}

function fileReadings(
  action: LocalAction,
  command: LocalAction | undefined,
  directory: string,
): Readings {
  const { resource: path, computed } = action;
  const home = ANY_HOME.exec(directory)?.[0];
  const roots = { projects: [directory], homes: home ? [home] : [], temporary: [] };
  const guess = pathFacts(path, roots);
  // A home directory can be anywhere, so credentials are recognized by their hidden directory.
  const hidden = /\/\.[^/]+(?:\/.*)?$/s.exec(path)?.[0];
  const mayBeHome = hidden && (computed || !isWithin(path, directory));
  const homePath = guess.homePath || (mayBeHome ? `~${hidden}` : '');
  const args = command ? argumentsOf(command) : [];
  const deletion = command && deletionOf(command.resource, args);
  // A redirection's file also follows the command, but is not among its arguments.
  const name = path.slice(path.lastIndexOf('/') + 1);
  const isOperand = args.some(({ value }) => value.includes(name) || /^[~./]+$/.test(value));
  const deletes = isOperand && !!deletion;
  const worst: Facts =
    action.action === 'file:read'
      ? { printed: command === undefined || printsInput(command.resource, args) }
      : { deletes, recursive: deletes && deletion === 'tree', discardsWork: deletes };
  const place = computed && path.includes('/$') ? 'unknown' : guess.place;
  // The project can begin above the working directory.
  const mayBeProject = place !== 'temporary' && place !== 'project';
  const isPrinted = action.action === 'file:read' && command === undefined;
  return {
    best: {
      ...action,
      ...guess,
      homePath,
      ...(mayBeProject && { place: 'project' }),
      ...(isPrinted && { printed: true }),
    },
    worst: { ...action, ...guess, homePath, place, ...worst },
  };
}

/**
 * Recovers a command's arguments from its text. The quotes are lost, so an argument with spaces is
 * split.
 */
function argumentsOf({ command = '', computed = false }: LocalAction) {
  const words = command.split(' ').slice(1);
  return words.map((value) => ({ value, computed: computed && value.includes('$') }));
}
