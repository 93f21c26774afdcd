/** Formats the output of `halo request` and `halo exception`. */

import { type Received, readAs } from '#command-line/api/read-response.js';
import { formatDuration } from '#command-line/options/option-values.js';
import type { CommandOutput } from '#command-line/program/command.js';
import {
  below,
  type Column,
  factsText,
  tableText,
  timeColumn,
} from '#command-line/program/console.js';
import { pullRequestFacts } from '#delivery/pull-requests/proposal.js';
import { roundedText } from '#runtime/text/dollars.js';
import { accessRequest } from './schemas.js';

type Request = Received<typeof accessRequest>;

const COLUMNS: ReadonlyArray<Column<Request>> = [
  below({ heading: 'ID', value: ({ id }) => id }),
  { heading: 'STATUS', value: statusOf },
  { heading: 'USER', value: ({ user }) => user },
  below({ heading: 'WHAT', value: whatOf }),
  { heading: 'FOR', value: timeOf },
  timeColumn('CREATED', ({ askedAt }) => askedAt),
  timeColumn('UNTIL', untilOf),
  below({ heading: 'REASON', value: ({ reason }) => reason }),
];

/** `value` is the `--json` output. */
export function requestListOutput(value: unknown, requests: readonly Request[]): CommandOutput {
  const text = requests.length === 0 ? 'No access requests.\n' : tableText(COLUMNS, requests);
  return { value, text };
}

const EXCEPTION_COLUMNS: ReadonlyArray<Column<Request>> = [
  { heading: 'RULE', value: ({ item, suspended }) => (suspended ? `${item} (suspended)` : item) },
  { heading: 'USER', value: ({ user }) => user },
  timeColumn('UNTIL', untilOf),
  { heading: 'GRANTED BY', value: ({ decision }) => decision?.by ?? '' },
  below({ heading: 'REASON', value: ({ reason }) => reason }),
];

export function exceptionsText(all: readonly Request[]): string {
  return all.length === 0 ? 'No active exceptions.\n' : tableText(EXCEPTION_COLUMNS, all);
}

export function requestOutput(response: unknown): CommandOutput {
  const value = readAs(accessRequest, response);
  const { id, user, reason, askedBy, askedAt } = value;
  const { decision, expiresAt, endedAt, endedBy, endReason } = value;
  const facts: [string, string][] = [
    ['id', id],
    ['status', statusOf(value)],
    ['user', user],
    ['what', whatOf(value)],
    ['for', timeOf(value)],
    ['reason', reason],
    ['created', eventText(askedAt, askedBy)],
  ];
  if (expiresAt !== undefined) facts.push(['expires', momentText(expiresAt)]);
  if (decision !== undefined) {
    const { status: word, at, by, reason: why, endsAt } = decision;
    facts.push([word, eventText(at, by, why)]);
    if (endsAt !== undefined && endedAt === undefined) facts.push(['ends', momentText(endsAt)]);
  }
  if (endedAt !== undefined) facts.push(['ended', eventText(endedAt, endedBy, endReason)]);
  if (value.proposesPermanentAccess) {
    facts.push([
      'warning',
      'Approval also proposes permanent access. Merged access does not expire.',
    ]);
  }
  return { value, text: factsText([...facts, ...pullRequestFacts(value.pullRequest)]) };
}

function statusOf({ status, suspended }: Request): string {
  return suspended ? 'suspended' : status;
}

function whatOf({ kind, item, raise }: Request): string {
  const more = raise && `: ${roundedText(raise.amount, raise.unit)} more for ${raise.subject}`;
  return `${kind} ${item}${more ?? ''}`;
}

function timeOf({ seconds, raise }: Request): string {
  return raise === undefined ? formatDuration(seconds * 1_000) : 'this period';
}

/** When the request ended, or will next end or expire. */
function untilOf({ expiresAt, endedAt, decision }: Request): string | undefined {
  return endedAt ?? decision?.endsAt ?? expiresAt ?? decision?.at;
}

/** Formats a time to the minute, as tables do. */
function momentText(at: string): string {
  return `${at.slice(0, 16).replace('T', ' ')} UTC`;
}

function eventText(at: string, by: string | undefined, why?: string): string {
  const who = by === undefined ? '' : ` by ${by}`;
  const reasonText = why === undefined ? '' : `: ${why}`;
  return `${momentText(at)}${who}${reasonText}`;
}
