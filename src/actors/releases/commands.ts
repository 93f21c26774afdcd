/** The `halo exp` commands, which show and steer experiments and rollouts (both called trials). */

import { array } from 'superstruct';
import { type Api, ApiError } from '#command-line/api/api.js';
import { readAs } from '#command-line/api/read-response.js';
import { replacePrivateFile } from '#command-line/files/private-file.js';
import type { OptionSpec } from '#command-line/options/option-table.js';
import { reasonOf } from '#command-line/options/reason-option.js';
import type { CommandGroup, CommandSpec } from '#command-line/program/command.js';
import { fields } from '#http/schema/schema.js';
import { systemRandom } from '#runtime/random.js';
import { analysisText, type Details, detailsText, listText, type Summary } from './cli-output.js';
import type { TrialKind } from './contract.js';
import { TRIAL_KINDS, trial, trialDetails } from './schemas.js';

const REASON: OptionSpec<'reason'> = {
  name: 'reason',
  value: 'TEXT',
  help: 'Reason, recorded in the audit log (required)',
};
const page = fields({ items: array(trial) });

async function allTrials(api: Api): Promise<Summary[]> {
  const pages = await Promise.all(TRIAL_KINDS.map((kind) => api.call(`GET /api/v1/${kind}s`)));
  return pages.flatMap((one) => readAs(page, one).items);
}

/** Finds a trial by name alone, since experiment names and release IDs never collide. */
async function find(api: Api, name: string): Promise<Summary> {
  const found = (await allTrials(api)).find((one) => one.name === name);
  if (found !== undefined) return found;
  throw new ApiError(`no experiment or rollout is named ${name}; \`halo exp\` lists them`);
}

/** Narrows a listed trial's kind, which can only be one of these two. */
function kindOf({ kind }: Summary): TrialKind {
  return kind === 'rollout' ? kind : 'experiment';
}

function details(api: Api, one: Summary): Promise<Details> {
  return api.call(`GET /api/v1/${kindOf(one)}s/{name}`, { path: { name: one.name } });
}

function output(response: unknown): { value: Details; text: string } {
  const value = readAs(trialDetails, response);
  return { value, text: detailsText(value) };
}

const LIST: CommandSpec = {
  usage: 'list',
  description: 'List experiments and rollouts (default)',
  isDefault: true,
  prepare: () => async (api) => {
    const items = await allTrials(api);
    return { value: { items }, text: listText(items) };
  },
};

const SHOW: CommandSpec = {
  usage: 'show <name>',
  description: 'Show an experiment or rollout with its intervals and history',
  prepare:
    ({ words: [name = ''] }) =>
    async (api) =>
      output(await details(api, await find(api, name))),
};

const ANALYZE: CommandSpec = {
  usage: 'analyze [name]',
  description: 'Show the latest verdict and intervals of one or all experiments and rollouts',
  options: [
    { name: 'verdicts-file', value: 'FILE', help: 'Also write the verdicts to this JSON file' },
  ],
  prepare:
    ({ words: [name], given }) =>
    async (api) => {
      const items: Omit<Details, 'history'>[] = [];
      for (const one of name === undefined ? await allTrials(api) : [await find(api, name)]) {
        const { history: _history, ...rest } = readAs(trialDetails, await details(api, one));
        items.push(rest);
      }
      const file = given.text('verdicts-file');
      if (file !== undefined) {
        const text = `${JSON.stringify({ items }, null, 2)}\n`;
        await replacePrivateFile(file, text, systemRandom).catch(({ message }: Error) => {
          throw new ApiError(message);
        });
      }
      return {
        value: { items },
        text: items.length === 0 ? listText([]) : items.map(analysisText).join('\n'),
      };
    },
};

const APPROVE: CommandSpec = {
  usage: 'approve <name>',
  description: 'Advance a waiting rollout by one step, or promote a waiting experiment',
  options: [
    { name: 'run', value: 'RUN', help: 'Approve only this run (default: the one that is waiting)' },
    { ...REASON, help: 'Reason, recorded in the audit log' },
  ],
  prepare:
    ({ words: [name = ''], given }) =>
    async (api) => {
      const found = await find(api, name);
      const body = {
        run: given.text('run') ?? found.run,
        step: found.step,
        reason: given.text('reason'),
      };
      const input = { path: { name: found.name }, body };
      return output(await api.call(`POST /api/v1/${kindOf(found)}s/{name}/approve`, input));
    },
};

const ACTIONS = {
  pause: 'Freeze the share and the timer; automatic rollback stays on',
  resume: 'Continue after a pause',
  restart: 'Start again with a new run, also after a rollback',
  rollback: 'Kill the candidate immediately and return to the stable value',
} as const;

export const EXP_COMMANDS: CommandGroup = {
  name: 'exp',
  description: 'Watch and steer experiments and rollouts',
  commands: [
    LIST,
    SHOW,
    ANALYZE,
    APPROVE,
    ...(Object.keys(ACTIONS) as (keyof typeof ACTIONS)[]).map(
      (action): CommandSpec => ({
        usage: `${action} <name>`,
        description: ACTIONS[action],
        options: [REASON],
        prepare: ({ words: [name = ''], given }) => {
          const reason = reasonOf(given);
          return async (api) => {
            const found = await find(api, name);
            const input = { path: { name: found.name }, body: { reason } };
            return output(await api.call(`POST /api/v1/${kindOf(found)}s/{name}/${action}`, input));
          };
        },
      }),
    ),
  ],
};
