/** `halo command verify | erase`, for the text of allowed commands in the activity log. */

import { readAs } from '#command-line/api/read-response.js';
import { REASON_OPTION, reasonOf } from '#command-line/options/reason-option.js';
import type { CommandGroup, CommandSpec } from '#command-line/program/command.js';
import { printable } from '#command-line/program/console.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { visibleJson } from '#runtime/text/invisible.js';
import { erasedCommands, verifiedCommand } from './schemas.js';

const VERIFY: CommandSpec = {
  usage: 'verify <ref>',
  description: 'Show an allowed command, and check it against the hash in its audit record',
  options: [
    { name: 'text', value: 'TEXT', help: 'Check this text instead of that in the activity log' },
  ],
  prepare: ({ words: [ref = ''], given }) => {
    const input = { path: { ref }, body: { command: given.text('text') } };
    return async (api) => {
      const value = readAs(
        verifiedCommand,
        await api.call('POST /api/v1/commands/{ref}/verify', input),
      );
      const result = value.verified ? 'matches' : 'does NOT match';
      const text = `${visibleJson(value.command)}\nThis text ${result} the audit record.\n`;
      return { value, text, hasFailed: !value.verified };
    };
  },
};

const ERASE: CommandSpec = {
  usage: 'erase [ref]',
  description: 'Erase the text of one command, or of a user’s or session’s, from the activity log',
  options: [
    { name: 'user', value: 'NAME', help: 'Only the commands of this user' },
    { name: 'session', value: 'ID', help: 'Only the commands of this session' },
    REASON_OPTION,
  ],
  prepare: ({ words: [decision], given }) => {
    const user = given.text('user');
    const session = given.text('session');
    if ((decision ?? user ?? session) === undefined) {
      throw new UsageError('specify a ref, --user or --session');
    }
    const body = { decision, user, session, reason: reasonOf(given) };
    return async (api) => {
      const value = readAs(erasedCommands, await api.call('POST /api/v1/commands/erase', { body }));
      const damage = (value.damagedFiles ?? []).map(
        (file) => `${printable(file)} is damaged, and can still contain the text: remove it.\n`,
      );
      const text =
        `Commands erased from the activity log: ${value.erased}.\n${damage.join('')}` +
        'Text in the audit log and in backups stays, so rotate any secret that it contained.\n';
      return { value, text };
    };
  },
};

export const COMMAND_TEXT_COMMANDS: CommandGroup = {
  name: 'command',
  description: 'Verify or erase the recorded text of coding agents’ commands',
  commands: [VERIFY, ERASE],
};
