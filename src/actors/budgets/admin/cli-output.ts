/** The requests behind the `halo budget` commands, and the tables that they print. */

import { type BodyOf, operation } from '#client/api/operations.js';
import { type Api, ApiError } from '#command-line/api/api.js';
import { resolveDevice } from '#command-line/api/device-name.js';
import { fetchItems } from '#command-line/api/pages.js';
import { type Received, readAs } from '#command-line/api/read-response.js';
import type { CommandOutput, Output } from '#command-line/program/command.js';
import { type Column, factsText, minor, tableText } from '#command-line/program/console.js';
import { screenfulTable } from '#command-line/program/screenful.js';
import { dollarsText } from '#runtime/text/dollars.js';
import { baseLimit, amountText as limitInWords } from '../limit-text.js';
import { adjustedUsage, budgetList, explainedSubject, withBudget } from '../schemas.js';

type Row = Readonly<Record<string, unknown>>;

/** The maximum number of subjects that a command prints. Scripts can page through the API. */
const SUBJECTS_MAX = 100;

const cell = (heading: string, field = heading.toLowerCase()): Column<Row> => ({
  heading,
  value: (row) => String(row[field] ?? '-'),
});
/** A column of amounts in `unit`, or else in each row’s own unit. */
const amountCell = (heading: string, unit?: string): Column<Row> => ({
  heading,
  value: (row) => amountText(Number(row[heading.toLowerCase()]), unit ?? String(row['unit'])),
});
const BUDGETS = [
  cell('NAME'),
  amountCell('LIMIT'),
  cell('UNIT'),
  cell('PERIOD'),
  minor(cell('ZONE')),
  minor(cell('SUBJECTS')),
  cell('PER'),
  cell('MODELS'),
];
const subjectColumns = (unit: string | undefined): Column<Row>[] => [
  cell('SUBJECT'),
  ...['USED', 'HELD', 'LIMIT'].map((heading) => amountCell(heading, unit)),
  minor(cell('NEXT RESET', 'resetAt')),
];
const slotColumns = (unit: string | undefined): Column<Row>[] => [
  cell('FROM'),
  cell('COUNTS UNTIL', 'until'),
  ...['USED', 'HELD'].map((heading) => amountCell(heading, unit)),
];

interface Target {
  readonly budget: string;
  readonly unit: string | undefined;
}

export function amountText(amount: number, unit: string | undefined): string {
  return unit === 'microusd' ? dollarsText(amount) : String(amount);
}

/**
 * The budget's unit. Undefined if the lookup fails; the command's own request then gives the error.
 */
export async function unitOf(api: Api, budget: string): Promise<string | undefined> {
  return (await listedBudget(api, budget))?.unit;
}

/**
 * Returns the subject that the user means. In a budget with `per: device`, a device’s name stands
 * for its ID.
 */
export async function resolveSubject(
  api: Api,
  budget: string,
  subject: string,
  output: Output,
): Promise<string> {
  const isDevice = (await listedBudget(api, budget))?.per === 'device';
  return isDevice ? resolveDevice(api, subject, output) : subject;
}

async function listedBudget(api: Api, budget: string) {
  try {
    return readAs(budgetList, await api.call('GET /api/v1/budgets')).items.find(
      ({ name }) => name === budget,
    );
  } catch (error) {
    if (error instanceof ApiError) return undefined;
    throw error;
  }
}

export async function listBudgets(api: Api): Promise<CommandOutput> {
  const value = readAs(budgetList, await api.call('GET /api/v1/budgets'));
  const rows = value.items;
  const text =
    rows.length === 0 ? 'No budgets are defined in the policy.\n' : tableText(BUDGETS, rows);
  return { value, text };
}

export async function listSubjects(api: Api, budget: string): Promise<CommandOutput> {
  const request = operation('GET /api/v1/budgets/{name}', { path: { name: budget } });
  const paging = { limit: SUBJECTS_MAX, pageLimitMax: SUBJECTS_MAX };
  const value = await fetchItems(api, request, explainedSubject, paging);
  const rows = value.items;
  const more = value.more ? `More than ${SUBJECTS_MAX} subjects. Specify one to explain.\n` : '';
  const columns = subjectColumns(await unitOf(api, budget));
  if (rows.some(({ label }) => label !== undefined)) columns.push(cell('API KEY', 'label'));
  const text = rows.length === 0 ? 'No usage yet.\n' : screenfulTable(columns, rows, more);
  return { value, text };
}

export async function explainBudget(
  api: Api,
  budget: string,
  subject: string,
): Promise<CommandOutput> {
  const input = { path: { name: budget }, query: { explain: subject } };
  return subjectOutput(await api.call('GET /api/v1/budgets/{name}', input));
}

export async function setLimit(
  api: Api,
  { budget, subject, unit }: Target & { readonly subject: string },
  body: BodyOf<'PUT /api/v1/budgets/{name}/limits/{subject}'>,
): Promise<CommandOutput> {
  const path = { name: budget, subject };
  return subjectOutput(
    await api.call('PUT /api/v1/budgets/{name}/limits/{subject}', { path, body }),
    unit,
  );
}

/** Restores the budget's default limit. Idempotent. */
export async function removeLimit(
  api: Api,
  budget: string,
  subject: string,
): Promise<CommandOutput> {
  const unit = await unitOf(api, budget);
  const path = { name: budget, subject };
  const value = await api.call('DELETE /api/v1/budgets/{name}/limits/{subject}', { path });
  // A budget that the policy no longer has gives the subject no limit to show.
  return unit === undefined ? { value, text: 'Removed.\n' } : subjectOutput(value, unit);
}

/** Prints the applied adjustment, which may be smaller than the requested one. */
export async function adjustBudget(
  api: Api,
  { budget, unit }: Target,
  body: BodyOf<'POST /api/v1/budgets/{name}/adjust'>,
): Promise<CommandOutput> {
  const value = await api.call('POST /api/v1/budgets/{name}/adjust', {
    path: { name: budget },
    body,
  });
  const { applied, used } = readAs(adjustedUsage, value);
  const facts = [
    ['applied', amountText(applied, unit)],
    ['used', amountText(used, unit)],
  ] as const;
  return { value, text: factsText(facts) };
}

function subjectOutput(value: unknown, knownUnit?: string): CommandOutput {
  const status = readAs(explainedSubject, value);
  const { subject, limit, used, held, remaining, resetAt, ownLimit, setFor, slots } = status;
  const { raises = [] } = status;
  const { budget } = readAs(withBudget, value);
  const unit = budget?.unit ?? knownUnit;
  const base = baseLimit(status);
  const usual = base === (budget?.limit ?? base) ? 'budget default' : 'team limit';
  const text = (amount: number): string => amountText(amount, unit);
  const unitName = unit === undefined || unit === 'microusd' ? '' : ` ${unit}`;
  // An override that can only lower the limit may be above the default, which then applies.
  const isOwn = ownLimit !== undefined && ownLimit.limit === base;
  const next = ownLimit?.revertsTo;
  const nextEnd = next?.until === undefined ? '' : ` until ${next.until}`;
  const facts: (readonly [string, string])[] = [
    ['subject', subject],
    ...(status.label === undefined ? [] : [['API key', status.label] as const]),
    ...(raises.length === 0 ? [] : [['limit', text(limit) + unitName] as const]),
    [
      raises.length === 0 ? 'limit' : 'without raises',
      `${text(base)}${unitName}, ${isOwn ? overrideText(ownLimit) : usual}`,
    ],
    ...raises.map(
      ({ amount, until, request }) =>
        ['raise', `${text(amount)} until ${until} (${request})`] as const,
    ),
    ...(status.isKeyLimit
      ? [['note', 'This is the key’s own limit, which can be changed but not removed.'] as const]
      : []),
    ...(setFor
      ? [['note', `Its override of ${limitInWords(setFor)} needs a new amount.`] as const]
      : []),
    ...(next === undefined ? [] : [['reverts to', text(next.limit) + nextEnd] as const]),
    ['used', `${text(used)}, of which ${text(held)} is held and not yet settled`],
    ['remaining', text(remaining)],
    ['next reset', resetAt ?? (used === 0 ? 'nothing to reset' : 'never')],
  ];
  const table = slots.length === 0 ? '' : `\n${tableText(slotColumns(unit), slots)}`;
  return { value, text: factsText(facts) + table };
}

function overrideText(
  override: NonNullable<Received<typeof explainedSubject>['ownLimit']>,
): string {
  const { reason, by, until } = override;
  return `set by ${by}${until === undefined ? '' : ` until ${until}`}: ${reason}`;
}
