/**
 * The `halo finding` commands, which list and close findings of secrets that were sent to a model,
 * and mark their values as harmless.
 */

import { operation } from '#client/api/operations.js';
import { providersText } from '#client/secret-findings.js';
import { fetchItems, LIMIT, limitOf, listingText } from '#command-line/api/pages.js';
import { type Received, readAs } from '#command-line/api/read-response.js';
import { parseChoice } from '#command-line/options/option-values.js';
import type { CommandGroup, CommandSpec } from '#command-line/program/command.js';
import { blockText, printable } from '#command-line/program/console.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { finding, RESOLUTIONS } from './schemas.js';

const PAGE_MAX = 500;
const EMPTY_LISTS = {
  open: 'No open findings.',
  hidden: 'No hidden secrets.',
  harmless: 'No values are marked as harmless.',
};

/** Formats a finding as a block of lines. Its ID takes most of a line, so a table would not fit. */
function findingText(one: Received<typeof finding>, isHidden: boolean): string {
  return blockText([
    ['finding', one.id],
    ['secret', one.kind + (one.hasMore ? ', and later ones that were not recorded' : '')],
    ['caller', [one.agent, one.user].filter(Boolean).join(' for ')],
    ...historyOf(one, isHidden),
  ]);
}

function historyOf(one: Received<typeof finding>, isHidden: boolean): [string, string][] {
  const { tool = 'a tool', place, harmless, foundAt } = one;
  const source = place === undefined ? tool : `${tool} (${place})`;
  if (harmless !== undefined) {
    const { markedBy, markedAt } = harmless;
    return [
      ['found', `in ${source} at ${foundAt}`],
      ['harmless', `for ${scopeOf(one)}, marked by ${markedBy} at ${markedAt}`],
    ];
  }
  if (isHidden) return [['hidden', `in ${source} at ${foundAt}`]];
  return [['sent', `from ${source} to ${providersText(one)} at ${foundAt}`]];
}

/** The newest comes last, next to the prompt. */
function byTime(one: Received<typeof finding>, other: Received<typeof finding>): number {
  return one.foundAt.localeCompare(other.foundAt);
}

function scopeOf({ harmless, user, agent }: Received<typeof finding>): string {
  return harmless?.everyone ? 'everyone' : (user ?? `the agent ${agent}`);
}

const LIST: CommandSpec = {
  usage: 'list',
  description: 'List the open findings (default)',
  isDefault: true,
  options: [
    { name: 'user', value: 'USER', help: 'Only this user’s findings' },
    { name: 'hidden', help: 'List the secrets that gateways have hidden instead' },
    { name: 'harmless', help: 'List the values that are marked as harmless instead' },
    LIMIT,
  ],
  prepare: ({ given }) => {
    const isHidden = given.on('hidden');
    const [state, otherState] = (['hidden', 'harmless'] as const).filter((one) => given.on(one));
    if (otherState !== undefined) throw new UsageError('give either --hidden or --harmless');
    const request = operation('GET /api/v1/secret-findings', {
      query: { user: given.text('user'), state },
    });
    const limit = limitOf(given);
    return async (api) => {
      const value = await fetchItems(api, request, finding, { limit, pageLimitMax: PAGE_MAX });
      const text = listingText(
        value,
        limit,
        (items) =>
          items
            .toSorted(byTime)
            .map((one) => findingText(one, isHidden))
            .join('\n') || `${EMPTY_LISTS[state ?? 'open']}\n`,
      );
      return { value, text };
    };
  },
};

const CLOSE: CommandSpec = {
  usage: 'close <id> <resolution>',
  description: 'Close a finding as rotated, or mark its value as harmless',
  options: [{ name: 'everyone', help: 'Mark a harmless value for all users' }],
  prepare: ({ given, words: [id = '', word = ''] }) => {
    const resolution = parseChoice('the resolution', word, RESOLUTIONS);
    const everyone = given.on('everyone') || undefined;
    if (everyone && resolution !== 'harmless') {
      throw new UsageError('--everyone needs the resolution harmless');
    }
    return async (api) => {
      const input = { path: { id }, body: { resolution, everyone } };
      const value = readAs(
        finding,
        await api.call('POST /api/v1/secret-findings/{id}/close', input),
      );
      const effect = value.harmless
        ? ` For ${scopeOf(value)}, gateways now send it unchanged, and do not report it.`
        : '';
      const text = printable(`Closed the ${value.kind} as ${resolution}.${effect}`);
      return { value, text: `${text}\n` };
    };
  },
};

const UNMARK: CommandSpec = {
  usage: 'unmark <id>',
  description: 'Treat a value that was marked as harmless as a secret again',
  prepare:
    ({ words: [id = ''] }) =>
    async (api) => {
      const value = readAs(
        finding,
        await api.call('DELETE /api/v1/secret-findings/{id}/harmless', { path: { id } }),
      );
      const text = printable(`Removed the mark of the ${value.kind} for ${scopeOf(value)}.`);
      const advice = 'A provider may have received it, so its finding is open until you rotate it.';
      return { value, text: `${text} ${advice}\n` };
    },
};

export const FINDING_COMMANDS: CommandGroup = {
  name: 'finding',
  description: 'List and close findings of secrets sent to a model',
  commands: [LIST, CLOSE, UNMARK],
};
