/** Formats the output of `halo exp`: the list of trials, and one trial's verdict and history. */

import type { Received } from '#command-line/api/read-response.js';
import {
  type Column,
  factsText,
  minor,
  tableText,
  timeColumn,
} from '#command-line/program/console.js';
import { screenfulTable } from '#command-line/program/screenful.js';
import { pullRequestFacts } from '#delivery/pull-requests/proposal.js';
import type { trial, trialDetails } from './schemas.js';

/** A list item, from any server version. */
export type Summary = Received<typeof trial>;
export type Details = Received<typeof trialDetails>;

const words = (code: string): string => code.replaceAll('_', ' ');
const number = (value: number): string => String(Number(value.toPrecision(3)));
const percent = (share: number): string => `${number(share * 100)}%`;
const verdictText = ({ verdict }: Summary): string =>
  verdict ? `${verdict.action} (${words(verdict.reason)})` : '-';

const TRIALS: readonly Column<Summary>[] = [
  { heading: 'NAME', value: ({ name }) => name },
  minor({ heading: 'KIND', value: ({ kind }) => kind }),
  { heading: 'STATE', value: ({ state }) => words(state) },
  { heading: 'CURRENT', value: ({ current }) => current },
  { heading: 'CANDIDATE', value: ({ candidate }) => candidate },
  { heading: 'SHARE', value: ({ share }) => percent(share) },
  { heading: 'VERDICT', value: verdictText },
];

const INTERVALS: readonly Column<Details['intervals'][number]>[] = [
  { heading: 'METRIC', value: ({ metric }) => metric },
  { heading: 'CURRENT', value: ({ current }) => number(current) },
  { heading: 'CANDIDATE', value: ({ candidate }) => number(candidate) },
  { heading: 'INCREASE', value: ({ low, high }) => `${number(low)} to ${number(high)}` },
  { heading: 'ALLOWED', value: ({ tolerance }) => number(tolerance) },
  { heading: 'STATUS', value: ({ status }) => status },
];

const HISTORY: readonly Column<Details['history'][number]>[] = [
  timeColumn('TIME', ({ at }) => at),
  { heading: 'EVENT', value: ({ event }) => event },
  { heading: 'CANDIDATE', value: ({ candidate }) => candidate },
  { heading: 'SHARE', value: ({ share }) => percent(share) },
  { heading: 'BY', value: ({ by }) => by },
  { heading: 'REASON', value: ({ reason = '-' }) => reason },
];

export function listText(items: readonly Summary[]): string {
  return items.length === 0 ? 'No experiments or rollouts.\n' : screenfulTable(TRIALS, items);
}

export function analysisText(one: Omit<Details, 'history'>): string {
  const { kind, name, release, run, state, reason, current, candidate, share, verdict } = one;
  const step = kind === 'rollout' ? `, step ${one.step} of ${one.steps}` : '';
  const facts: [string, string][] = [
    [kind, name],
    ['release', release],
    ['run', run],
    ['state', reason === undefined ? words(state) : `${words(state)}: ${reason}`],
    ['current', current],
    ['candidate', `${candidate} at ${percent(share)}${step}`],
    ['verdict', verdictText(one)],
  ];
  if (verdict)
    facts.push([
      'requests',
      `${verdict.requests.current} current, ${verdict.requests.candidate} candidate`,
    ]);
  if (verdict?.explanation && verdict.explanation !== reason)
    facts.push(['why', verdict.explanation]);
  for (const problem of verdict?.problems ?? []) facts.push(['problem', problem]);
  const intervals = one.intervals.length === 0 ? '' : `\n${tableText(INTERVALS, one.intervals)}`;
  return factsText([...facts, ...pullRequestFacts(one.pullRequest)]) + intervals;
}

export function detailsText(one: Details): string {
  return `${analysisText(one)}\n${tableText(HISTORY, one.history)}`;
}
