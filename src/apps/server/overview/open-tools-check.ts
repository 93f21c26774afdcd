/** The overview's problem about rules on `mcp:use` that do not stop tool calls. */

import type { PolicyIssue } from '#policy/validation/issue.js';
import type { Problem } from './problem-codes.js';

/** The most rules to name. `halo policy check` lists more. */
const NAMED_MAX = 3;

export function openToolProblems(issues: readonly PolicyIssue[]): Problem[] {
  const found = issues.filter(({ code }) => code === 'mcp_use_misses_tools');
  if (found.length === 0) return [];
  const places = found.slice(0, NAMED_MAX).map(({ file, line }) => `line ${line} of ${file}`);
  const more = found.length > NAMED_MAX ? ' and others' : '';
  const problem: Problem = {
    code: 'mcp_use_misses_tools',
    severity: 'warning',
    title: 'Users who may not use an MCP server can still call its tools',
    detail: `A rule on mcp:use only hides the list of tools. See ${places.join(', ')}${more}.`,
    nextStep: 'Add `mcp: {requireUseForTools: true}` to halos.yaml.',
  };
  return [problem];
}
