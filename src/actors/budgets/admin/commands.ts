/**
 * The `halo budget` commands that show usage, override a limit and adjust usage. Amounts are
 * checked against the budget’s unit before they are sent.
 */

import type { Api } from '#command-line/api/api.js';
import { readAs } from '#command-line/api/read-response.js';
import { nameWarnings } from '#command-line/api/unknown-name.js';
import { isUnknownUser, warnOfUnknownUser } from '#command-line/api/unknown-user.js';
import { warnAndAsk } from '#command-line/api/warn-and-ask.js';
import type { GivenOptions } from '#command-line/options/option-table.js';
import { parseDurationMs } from '#command-line/options/option-values.js';
import { reasonOf } from '#command-line/options/reason-option.js';
import type {
  CommandGroup,
  CommandOutput,
  CommandSpec,
  Output,
  ServerCommand,
} from '#command-line/program/command.js';
import { printable } from '#command-line/program/console.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { ambiguityWarning, parseDollars } from '#runtime/text/amount.js';
import { dollarsText, unitWarning } from '#runtime/text/dollars.js';
import { systemClock } from '#runtime/time/clock.js';
import { instantMs, isInstant } from '#runtime/time/instant.js';
import { DAY_MS } from '#runtime/time/units.js';
import { withBudget } from '../schemas.js';
import { CLEANUP_COMMANDS, REASON } from './cleanup-commands.js';
import {
  adjustBudget,
  explainBudget,
  listBudgets,
  listSubjects,
  removeLimit,
  resolveSubject,
  setLimit,
  unitOf,
} from './cli-output.js';

/** A duration for `--until` is at most a year. */
const UNTIL_BOUNDS = { minMs: 1_000, maxMs: 366 * DAY_MS };

interface TypedAmount {
  readonly text: string;
  /** The amount in the budget’s unit. */
  readonly value: number;
  readonly isDollars: boolean;
}

const LIST: CommandSpec = {
  usage: 'list',
  description: 'List budgets (default)',
  isDefault: true,
  prepare: () => listBudgets,
};

const EXPLAIN: CommandSpec = {
  usage: 'explain <budget> [subject]',
  description: 'Explain a subject’s remaining budget, or list the usage of the first 100',
  prepare: ({ words: [budget = '', subject] }) =>
    subject === undefined
      ? (api) => listSubjects(api, budget)
      : forSubject(budget, subject, (api, id) => explainBudget(api, budget, id)),
};

const LIMIT: CommandSpec = {
  usage: 'limit <budget> <subject> [limit]',
  description: "Override a subject’s limit, in the budget’s unit or in dollars, such as '$100'",
  options: [
    REASON,
    {
      name: 'until',
      value: 'TIME',
      help: 'Expiration: a timestamp with offset, or a duration such as 7d',
    },
    { name: 'remove', help: 'Remove all overrides and restore the budget’s default limit' },
  ],
  prepare: ({ words: [budget = '', subject = '', limit], given }) => {
    if (given.on('remove')) {
      if (limit !== undefined) throw new UsageError('specify either a limit or --remove, not both');
      return forSubject(budget, subject, (api, id) => removeLimit(api, budget, id));
    }
    if (limit === undefined) throw new UsageError('specify a limit or --remove');
    const until = untilOf(given);
    const amount = typedAmount(limit, false);
    const body = {
      limit: amount.value,
      reason: reasonOf(given),
      ...(until === undefined ? {} : { until }),
    };
    return forSubject(budget, subject, async (api, id, output) => {
      const unit = await unitFor(api, output, budget, amount);
      return setLimit(api, { budget, subject: id, unit }, body);
    });
  },
};

const ADJUST: CommandSpec = {
  usage: 'adjust <budget> <subject> <amount>',
  description: "Adjust a subject’s usage; a negative amount, such as '$-5', reduces it",
  options: [REASON],
  prepare: ({ words: [budget = '', subject = '', amount = ''], given }) => {
    const typed = typedAmount(amount, true);
    const body = { amount: typed.value, reason: reasonOf(given) };
    return forSubject(budget, subject, async (api, id, output) => {
      const unit = await unitFor(api, output, budget, typed);
      return adjustBudget(api, { budget, unit }, { subject: id, ...body });
    });
  },
};

export const BUDGET_COMMANDS: CommandGroup = {
  name: 'budget',
  description: 'Show budget usage, override limits and adjust usage',
  commands: [LIST, EXPLAIN, LIMIT, ADJUST, ...CLEANUP_COMMANDS],
};

/** Runs the command, then warns if the subject is a user, team or agent that is unknown. */
function forSubject(
  budget: string,
  subject: string,
  work: (api: Api, id: string, output: Output) => Promise<CommandOutput>,
): ServerCommand {
  return async (api, output) => {
    const result = await work(api, await resolveSubject(api, budget, subject, output), output);
    const input = { path: { name: budget }, query: { limit: 1 } };
    // The command has succeeded: a failed check must not report otherwise.
    const found = await api
      .call('GET /api/v1/budgets/{name}', input)
      .then((value) => readAs(withBudget, value))
      .catch(() => undefined);
    const { subjects, per } = found?.budget ?? {};
    if (subjects === 'user' && (await isUnknownUser(api, subject)))
      warnOfUnknownUser(output, subject);
    for (const warning of (await nameWarnings(api, per, subject)) ?? []) {
      output.err(`halo: warning: ${printable(warning)}\n`);
    }
    return result;
  };
}

function typedAmount(text: string, isSigned: boolean): TypedAmount {
  const dollars = parseDollars(text);
  const value = dollars ?? (/^-?\d{1,15}$/.test(text) ? Number(text) : undefined);
  if (value !== undefined && (isSigned || !text.includes('-'))) {
    return { text, value, isDollars: dollars !== undefined };
  }
  throw new UsageError(
    'the amount must be an integer of up to 15 digits, in the budget’s unit, ' +
      "or for microusd a dollar amount such as '$12.50'",
  );
}

/** Returns the budget's unit, after checking the amount against it. */
async function unitFor(
  api: Api,
  output: Output,
  budget: string,
  { text, value, isDollars }: TypedAmount,
): Promise<string | undefined> {
  const unit = await unitOf(api, budget);
  const ambiguity = ambiguityWarning(text);
  if (ambiguity !== undefined) await warnAndAsk(output, ambiguity);
  if (isDollars && unit !== 'microusd') {
    // Rejects with the server's error if the budget is unknown.
    const input = { path: { name: budget }, query: { limit: 1 } };
    const found = readAs(withBudget, await api.call('GET /api/v1/budgets/{name}', input)).budget
      ?.unit;
    if (found === 'microusd') return found;
    throw new UsageError(`this budget counts ${found}, not dollars`);
  }
  if (isDollars || unit !== 'microusd') return unit;
  // A shell expands an unquoted $100 to 00, and $50 to 0.
  const warning = text.startsWith('0')
    ? `the amount is ${dollarsText(value)}; if you typed a dollar amount, put it in single quotes`
    : unitWarning(value);
  if (warning !== undefined) await warnAndAsk(output, warning);
  return unit;
}

function untilOf(given: GivenOptions<string>): string | undefined {
  const text = given.text('until');
  if (text === undefined) return undefined;
  if (/^\d+[a-z]+$/.test(text)) {
    const afterMs = parseDurationMs('--until', text, UNTIL_BOUNDS);
    return new Date(systemClock.wallMs() + afterMs).toISOString();
  }
  if (isInstant(text)) return new Date(instantMs(text)).toISOString();
  throw new UsageError(
    '--until must be a timestamp such as 2026-01-31T12:00:00Z or a duration such as 7d',
  );
}
