/** The forms that change `budgets.yaml`. */
import { usualLengthMs } from '#actors/budgets/period-lengths.js';
import { DAY_MS } from '#runtime/time/units.js';
import type { Budget } from '../../api/types.js';
import type { Field } from '../../components/action.js';
import { modelsField, modelsIn } from '../../components/list-field.js';
import { period as periodText, sentenceCase, type Unit } from '../../text/format.js';
import { type Edit, edit } from '../policy/edit-flow.js';
import { amountField, typedAmount } from './amount-field.js';

const PERIODS = ['month', 'week', 'day', 'total', '90d', '30d', '7d', '1d', '1h', '1m'];

const NEW_BUDGET: readonly Field[] = [
  { name: 'name', label: 'Name' },
  {
    name: 'per',
    label: 'Applies to',
    choices: [
      ['user', 'Each user'],
      ['team', 'Each team'],
      ['key', 'Each API key'],
      ['agent', 'Each agent'],
      ['device', 'Each device'],
      ['prompt', 'Each prompt, without a period'],
      ['all', 'All calls together'],
    ],
  },
  {
    name: 'unit',
    label: 'Counts',
    choices: [
      ['microusd', 'Dollars'],
      ['tokens', 'Tokens'],
      ['requests', 'Requests'],
    ],
  },
  { name: 'limit', label: 'Limit', hint: 'In dollars, tokens or requests.' },
];

function periodFields({ period = 'month', zone = 'UTC' }: Partial<Budget> = {}): Field[] {
  const choices = PERIODS.map((one) => [one, sentenceCase(periodText(one))] as const);
  return [
    { name: 'period', label: 'Period', initial: period, choices },
    {
      name: 'zone',
      label: 'Time zone',
      hint: 'In which days begin, such as Europe/Berlin.',
      initial: zone,
    },
  ];
}

function limitField(name: string, label: string, unit: Unit, initial?: number): Field {
  return amountField(unit, {
    name,
    label: `${label} in ${unit === 'microusd' ? 'dollars' : unit}`,
    ...(initial !== undefined && { initial }),
    allows: 'zero or more',
    sentence: (words) => `That is ${words}.`,
  });
}

/** An emptied field removes the amount. */
function amountIn(text: string | undefined, unit: Unit): number | null | undefined {
  if (text === undefined) return undefined;
  return text === '' ? null : typedAmount(text, unit);
}

export function createBudget(): Edit {
  return edit({
    title: 'Create a budget',
    fields: [...NEW_BUDGET, ...periodFields(), modelsField()],
    change: ({ name, per, unit, limit, period, models }, { zone }) => ({
      budget: {
        action: 'create',
        name,
        per,
        unit,
        limit: typedAmount(limit, unit as Unit),
        models: modelsIn(models),
        ...(per !== 'prompt' && { period, zone }),
      },
    }),
  });
}

export function changeBudget(budget: Budget): Edit {
  const { name, unit, per } = budget;
  const ofLeads = limitField('leads', 'What leads may add', unit, budget.leadsMayAdd);
  return edit({
    title: 'Edit this budget',
    target: [name],
    fields: [
      limitField('limit', 'Limit', unit, budget.limit),
      ...(per === 'prompt' ? [] : periodFields(budget)),
      ...(per === 'user' ? [{ isOptional: true, ...ofLeads }] : []),
      ...(per === undefined ? [] : [modelsField(budget.models)]),
    ],
    change: (_values, { limit, period, zone, leads, models }) => ({
      budget: {
        action: 'update',
        name,
        period,
        zone,
        limit: amountIn(limit, unit),
        leadsMayAdd: amountIn(leads, unit),
        models: models === undefined ? undefined : modelsIn(models),
      },
    }),
  });
}

export function removeBudget({ name }: Budget): Edit {
  return edit({
    title: 'Remove this budget',
    target: [name],
    change: () => ({ budget: { action: 'remove', name } }),
  });
}

export function changeTeamLimit({ name, unit, teamLimits }: Budget, team: string): Edit {
  const current = teamLimits?.find((one) => one.team === team)?.limit;
  const hint = 'Leave it empty for the budget’s default.';
  return edit({
    title: 'Change this team’s limit',
    target: [team, `In the budget ${name}`],
    fields: [{ isOptional: true, hint, ...limitField('limit', 'Limit', unit, current) }],
    change: ({ limit }) => ({
      budget: { action: 'update', name, teamLimits: [{ team, limit: amountIn(limit, unit) }] },
    }),
  });
}

/** The size of team whose members can all use their own budgets within the proposed default. */
const LARGE_TEAM = 30;
/** The proposal for a setup without a money budget per user, in microusd per month. */
const TEAM_LIMIT_FALLBACK = 10_000_000_000;

/** Proposes a default that lets the members of other teams use their own budgets in full. */
function otherTeamsField(budgets: readonly Budget[]): Field {
  const personal = budgets.find(
    ({ per, unit, models }) => per === 'user' && unit === 'microusd' && !models,
  );
  const lengthMs = personal && usualLengthMs(personal.period);
  const monthly = personal && lengthMs ? (personal.limit * 30 * DAY_MS) / lengthMs : undefined;
  const proposed = monthly === undefined ? TEAM_LIMIT_FALLBACK : Math.round(monthly * LARGE_TEAM);
  const allowance = `${LARGE_TEAM} users at the limit of the budget “${personal?.name}”`;
  const basis = monthly === undefined ? '' : ` Suggested for a month: ${allowance}.`;
  return {
    ...limitField('limit', 'Each other team’s limit', 'microusd', proposed),
    hint: `A team that reaches it is stopped.${basis}`,
  };
}

export function createTeamBudget(team: string, budgets: readonly Budget[]): Edit {
  const unit = 'microusd';
  return edit({
    title: 'Add a team budget',
    target: [team],
    effect: 'This budget counts every team separately, so the other teams need a limit too.',
    fields: [
      limitField('own', 'This team’s limit', unit),
      otherTeamsField(budgets),
      ...periodFields(),
      { name: 'name', label: 'Name of the budget', initial: 'team' },
    ],
    change: ({ name, own, limit, period }, { zone }) => ({
      budget: {
        action: 'create',
        name,
        per: 'team',
        period,
        zone,
        limit: typedAmount(limit, unit),
        teamLimits: [{ team, limit: typedAmount(own, unit) }],
      },
    }),
  });
}
