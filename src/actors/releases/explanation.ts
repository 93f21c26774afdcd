/** A verdict in plain words, for the user who has to approve or roll back. */
import type { Interval, Verdict } from './contract.js';

export interface Outlook {
  /** The metrics that are probably worse than allowed. */
  readonly suspects: readonly Pick<Interval, 'metric' | 'current' | 'candidate' | 'tolerance'>[];
  /** Candidate requests until a verdict, if the means stay as they are. */
  readonly moreRequests: number | undefined;
  /** Whether enough units have reported for intervals. */
  readonly isSufficient: boolean;
  /** Whether nearly every request to the candidate has failed. */
  readonly isOutage: boolean;
}

const number = (value: number, digits = 3): string => String(Number(value.toPrecision(digits)));

export function explanationOf(
  reason: Verdict['reason'],
  { suspects, moreRequests, isSufficient, isOutage }: Outlook,
): string | undefined {
  if (reason === 'insufficient_data') {
    if (isOutage)
      return 'Nearly every request has failed in both arms, so they cannot be compared.';
    return 'A step needs 100 requests in each arm, from at least three sessions or devices.';
  }
  if (reason !== 'probably_worse' && reason !== 'undecided') return undefined;
  // Name at most three; the table of intervals shows the rest.
  const findings = suspects
    .slice(0, 3)
    .map(
      ({ metric, current, candidate, tolerance }) =>
        `The mean of ${metric} rose from ${number(current)} to ${number(candidate)}; the allowed ` +
        `increase is ${number(tolerance)}.`,
    );
  const from = isSufficient ? '' : ', from more sessions or devices';
  const outlook =
    moreRequests === undefined
      ? 'The increase is so close to the allowed one that more traffic is unlikely to decide it.'
      : `A verdict needs about ${number(moreRequests, 2)} more candidate requests${from}.`;
  return [...findings, outlook].join(' ');
}
