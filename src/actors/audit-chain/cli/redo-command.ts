/** Declares `halo audit redo`, which reapplies the changes that a restore has lost. */

import type { Api } from '#command-line/api/api.js';
import { parsePath } from '#command-line/options/option-values.js';
import type { CommandOutput, CommandSpec, Output } from '#command-line/program/command.js';

export interface RedoRequest {
  readonly paths: readonly string[];
  readonly isDry: boolean;
  readonly acceptsLoss: boolean;
}

/** Runs the command. It is injected, because it loads the kinds of event of all modules. */
export type RunRedo = (request: RedoRequest, api: Api, output: Output) => Promise<CommandOutput>;

export function redoCommand(run: RunRedo): CommandSpec {
  return {
    usage: 'redo <FILE...>',
    description:
      'After a restore, reapply the lost changes from exports, sink files or archive directories',
    options: [
      { name: 'dry-run', help: 'Show what would be done without doing it' },
      { name: 'accept-lost-changes', help: 'Succeed even if some changes cannot be reapplied' },
    ],
    prepare: ({ words, given }) => {
      const request = {
        paths: words.map((path) => parsePath('FILE', path)),
        isDry: given.on('dry-run'),
        acceptsLoss: given.on('accept-lost-changes'),
      };
      return (api, output) => run(request, api, output);
    },
  };
}
