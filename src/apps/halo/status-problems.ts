/** The overview's problems in `halo status`, so that it gives the same account as the console. */
import { type Api, ApiError } from '#command-line/api/api.js';
import { LINE_WIDTH, paragraphText, wrappedLines } from '#command-line/program/console.js';
import { isRecord } from '#runtime/json.js';

export type Problem = Readonly<Record<string, unknown>>;

const INDENT = '  ';

/** Fetches the overview. A failure is itself a problem, so that it never looks like none. */
export async function fetchOverview(api: Api): Promise<{ readonly problems: readonly Problem[] }> {
  let detail = 'The response lists no problems.';
  try {
    const overview = await api.call('GET /api/v1/overview');
    if (Array.isArray(overview.problems)) {
      return { ...overview, problems: overview.problems.filter(isRecord) };
    }
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    detail = error.message;
  }
  const title = 'Could not read the overview';
  const nextStep = 'Other problems may exist. Check the server log.';
  return { problems: [{ code: 'check_failed', severity: 'warning', title, detail, nextStep }] };
}

/** Formats problems. In a pipe, each one's first line is not wrapped, so `grep` finds all of it. */
export function problemsText(problems: readonly Problem[]): string {
  const lines = problems.flatMap(({ severity, title, detail, nextStep }) => [
    paragraphText(`${severity}: ${title}. ${detail}`).trimEnd(),
    ...wrappedLines(String(nextStep), LINE_WIDTH - INDENT.length).map((line) => INDENT + line),
  ]);
  return lines.map((line) => `${line}\n`).join('');
}
