/** The end of a report: the tuning goals, the requirements, and whether the run passed. */
import { figure, fixed, NOT_MEASURED } from './figures.js';
import { HALOS, type LoadReport, mandatoryVerdicts, type Verdict } from './report.js';

export function verdictLines(report: LoadReport): string[] {
  const { measured, verdicts, options } = report;
  // Each server has three checks of its responses. One line stands for all that were met.
  const routine = mandatoryVerdicts(measured).filter(({ met, unit }) => met && unit === '');
  const listed = verdicts.filter(({ what }) => !routine.some((one) => one.what === what));
  const areAllCorrect = measured.length > 0 && routine.length === 3 * measured.length;
  const goals = listed.filter(({ mandatory }) => !mandatory);
  const goalsTitle = options.enforce
    ? 'Tuning goals, which --enforce makes requirements'
    : 'The project’s tuning goals, which do not affect the result without --enforce';
  return [
    ...section(goalsTitle, goals.map(verdictLine)),
    ...section('Requirements', [
      ...(areAllCorrect ? ['met     every server answered, with no error or wrong response'] : []),
      ...listed.filter(({ mandatory }) => mandatory).map(verdictLine),
      ...measured
        .filter(({ firstWrong }) => firstWrong !== '')
        .map(({ name, firstWrong }) => `first incorrect response from ${name}: ${firstWrong}`),
    ]),
    '',
    ...measured
      .filter(({ name }) => name.startsWith(HALOS))
      .map(
        ({ name, requestsPerSecond, p95Ms }) =>
          `${name}: ${fixed(requestsPerSecond, 0)} requests a second, p95 ${figure(p95Ms)} ms`,
      ),
    summaryOf(report),
  ];
}

function section(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : ['', title, ...lines];
}

function verdictLine({ what, measured, bound, limit, unit, met, mandatory }: Verdict): string {
  const isMeasured = !Number.isNaN(measured);
  const unmet = isMeasured ? 'missed' : NOT_MEASURED.padEnd(6);
  const mark = met ? 'met   ' : mandatory ? 'FAILED' : unmet;
  const value = isMeasured ? `${figure(measured)}${unit}` : 'not measured';
  return `${mark}  ${what}: ${value}, target ${bound} ${figure(limit)}${unit}`;
}

function summaryOf({ verdicts, ok, options }: LoadReport): string {
  const failed = verdicts.filter(({ mandatory, met }) => mandatory && !met).length;
  const goals = options.enforce ? verdicts.filter(({ mandatory }) => !mandatory) : [];
  const reached = goals.filter(({ met }) => met).length;
  const requirements =
    failed === 0 ? 'Every requirement is met' : `Requirements that are not met: ${failed}`;
  const tuning = goals.length === 0 ? '' : ` Tuning goals met: ${reached} of ${goals.length}.`;
  return `${ok ? 'PASSED' : 'FAILED'}. ${requirements}.${tuning}`;
}
