/** Declares the `halo gateway` commands and their options. */

import { parseDurationMs } from '#command-line/options/option-values.js';
import { OVERLAP, overlapSeconds } from '#command-line/options/overlap-option.js';
import type { CommandGroup, CommandSpec } from '#command-line/program/command.js';
import { DAY_MS } from '#runtime/time/units.js';
import {
  createGateway,
  forGateway,
  listGateways,
  removeGateway,
  rotateGateway,
} from './cli-output.js';
import { forgetProcess, listProcesses } from './processes/cli-output.js';

/** The bounds of `watch --for`. To watch for longer than a day, omit the option. */
const WATCH_BOUNDS = { minMs: 100, maxMs: DAY_MS };

const LIST: CommandSpec = {
  usage: 'list',
  description: 'List gateways and their acknowledged versions (default)',
  isDefault: true,
  options: [{ name: 'behind', help: 'Only connected gateways that are behind the newest version' }],
  prepare: ({ given }) => {
    const behind = given.on('behind');
    return (api) => listGateways(api, behind);
  },
};

const CREATE: CommandSpec = {
  usage: 'create <name>',
  description: 'Create a gateway and print its token',
  prepare:
    ({ words: [name = ''] }) =>
    (api) =>
      createGateway(api, name),
};

const ROTATE: CommandSpec = {
  usage: 'rotate <id>',
  description: 'Rotate the token of a gateway, given its ID or name',
  options: [OVERLAP],
  prepare: ({ words: [id = ''], given }) => {
    const overlap = overlapSeconds(given);
    return forGateway(id, (api, found) => rotateGateway(api, found, overlap));
  },
};

const REMOVE: CommandSpec = {
  usage: 'remove <id>',
  description: 'Permanently remove a gateway, given its ID or name',
  prepare: ({ words: [id = ''] }) => forGateway(id, removeGateway),
};

const PROCESSES: CommandSpec = {
  usage: 'processes',
  description: 'List the gateway processes that kills await',
  prepare: () => listProcesses,
};

const FORGET: CommandSpec = {
  usage: 'forget <process>',
  description: 'Stop awaiting a process that has vanished',
  prepare:
    ({ words: [id = ''] }) =>
    (api) =>
      forgetProcess(api, id),
};

const WATCH: CommandSpec = {
  usage: 'watch',
  description: 'Follow the kill list as a gateway and print each update',
  tokenHelp: 'File with a gateway token from `halo gateway create` (required)',
  options: [{ name: 'for', value: 'DURATION', help: 'Stop after this duration (default: never)' }],
  prepare: ({ given }) => {
    const text = given.text('for');
    const forMs = text === undefined ? undefined : parseDurationMs('--for', text, WATCH_BOUNDS);
    return async (api, output) => {
      const { watchKillList } = await import('./watch-command.js');
      return watchKillList(api, output, forMs);
    };
  },
};

export const GATEWAY_COMMANDS: CommandGroup = {
  name: 'gateway',
  description: 'List, create, rotate, remove and watch gateways',
  commands: [LIST, CREATE, ROTATE, REMOVE, PROCESSES, FORGET, WATCH],
};
