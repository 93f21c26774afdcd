/**
 * The `halo finding` commands, which list and close findings of secrets that were sent to a model.
 */

import { operation } from '#client/api/operations.js';
import { providersText } from '#client/secret-findings.js';
import { fetchItems, LIMIT, limitOf, listingText } from '#command-line/api/pages.js';
import { type Received, readAs } from '#command-line/api/read-response.js';
import { parseChoice } from '#command-line/options/option-values.js';
import type { CommandGroup, CommandSpec } from '#command-line/program/command.js';
import { blockText, printable } from '#command-line/program/console.js';
import { finding, RESOLUTIONS } from './schemas.js';

const PAGE_MAX = 500;

/** Formats a finding as a block of lines. Its ID takes most of a line, so a table would not fit. */
function findingText(one: Received<typeof finding>, isHidden: boolean): string {
  const source = one.tool ?? 'a tool';
  return blockText([
    ['finding', one.id],
    ['secret', one.kind + (one.hasMore ? ', and later ones that were not recorded' : '')],
    ['caller', [one.agent, one.user].filter(Boolean).join(' for ')],
    isHidden
      ? ['hidden', `in ${source} at ${one.foundAt}`]
      : ['sent', `from ${source} to ${providersText(one)} at ${one.foundAt}`],
  ]);
}

const LIST: CommandSpec = {
  usage: 'list',
  description: 'List the open findings (default)',
  isDefault: true,
  options: [
    { name: 'user', value: 'USER', help: 'Only this user’s findings' },
    { name: 'hidden', help: 'List the secrets that gateways have hidden instead' },
    LIMIT,
  ],
  prepare: ({ given }) => {
    const isHidden = given.on('hidden');
    const request = operation('GET /api/v1/secret-findings', {
      query: { user: given.text('user'), state: isHidden ? 'hidden' : undefined },
    });
    const limit = limitOf(given);
    return async (api) => {
      const value = await fetchItems(api, request, finding, { limit, pageLimitMax: PAGE_MAX });
      const text = listingText(
        value,
        limit,
        (items) =>
          items.map((one) => findingText(one, isHidden)).join('\n') ||
          `No ${isHidden ? 'hidden secrets' : 'open findings'}.\n`,
      );
      return { value, text };
    };
  },
};

const CLOSE: CommandSpec = {
  usage: 'close <id> <resolution>',
  description: 'Close a finding as rotated or harmless',
  prepare: ({ words: [id = '', word = ''] }) => {
    const resolution = parseChoice('the resolution', word, RESOLUTIONS);
    return async (api) => {
      const input = { path: { id }, body: { resolution } };
      const value = readAs(
        finding,
        await api.call('POST /api/v1/secret-findings/{id}/close', input),
      );
      return { value, text: `${printable(`Closed the ${value.kind} as ${resolution}.`)}\n` };
    };
  },
};

export const FINDING_COMMANDS: CommandGroup = {
  name: 'finding',
  description: 'List and close findings of secrets sent to a model',
  commands: [LIST, CLOSE],
};
