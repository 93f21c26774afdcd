/**
 * The part of `halo policy check` that warns of names in the policy, such as a misspelled team or
 * user, that match nothing that the policy defines or the server has seen.
 */

import { observedNames } from '#apps/server/names/schemas.js';
import { matches } from '#client/admissions/hold-plan.js';
import type { Api } from '#command-line/api/api.js';
import { readAs } from '#command-line/api/read-response.js';
import type { Output } from '#command-line/program/command.js';
import { printable } from '#command-line/program/console.js';
import { NameCheck, type ObservedNames, unknownNameText } from '#policy/names/name-check.js';
import { isNameKind, type PolicyNames } from '#policy/names/references.js';
import type { PolicyIssue } from '#policy/validation/issue.js';

/**
 * Fetches the names that the server has seen. Undefined without a server, or after a warning if it
 * cannot be reached.
 */
export async function fetchObservedNames(
  openApi: () => Promise<Api | undefined>,
  output: Output,
): Promise<ObservedNames | undefined> {
  try {
    const api = await openApi();
    if (api === undefined) return undefined;
    const found = readAs(observedNames, await api.call('GET /api/v1/names'));
    const names = found.names.flatMap(({ kind, name }) => (isNameKind(kind) ? { kind, name } : []));
    return { ...found, names };
  } catch (error) {
    const reason = printable((error as Error).message);
    output.err(`halo: warning: names were not checked against the server: ${reason}\n`);
    return undefined;
  }
}

/** Adds a warning for each unknown name, or a suggestion to the warning that it already has. */
export function withNameIssues(
  issues: readonly PolicyIssue[],
  { defined, references }: PolicyNames,
  observed: ObservedNames | undefined,
): PolicyIssue[] {
  const names = new NameCheck(defined, observed, matches);
  const earlier = [...issues];
  const added: PolicyIssue[] = [];
  for (const reference of references) {
    const { status, suggestion } = names.check(reference);
    if (status !== 'unknown') continue;
    const { file, line, column } = reference;
    const quoted = JSON.stringify(reference.name);
    const at = earlier.findIndex(
      (one) => one.file === file && one.line === line && one.message.includes(quoted),
    );
    const same = earlier[at];
    if (same === undefined) {
      const message = printable(unknownNameText(reference, suggestion));
      added.push({ severity: 'warning', code: 'name_unmatched', file, line, column, message });
    } else if (suggestion !== undefined) {
      earlier[at] = { ...same, message: `${same.message}; did you mean ${printable(suggestion)}?` };
    }
  }
  return [...earlier, ...added];
}
