/** What the audit log's routes have in common. */
import { optional } from 'superstruct';
import { HttpProblem } from '#http/problems/problem-details.js';
import { httpProblems } from '#http/problems/problems.js';
import { word } from '#http/schema/schema.js';
import type { Problem } from '#runtime/problem.js';
import { auditProblems } from '../problems.js';

export const archivesParameter = optional(word(['true', 'false'], 'Whether to read archives too.'));

export function wrongQuery(field: string, expected: string): HttpProblem {
  const errors = [{ in: 'query', pointer: `/${field}`, detail: `must be ${expected}` }] as const;
  const detail = `query /${field} must be ${expected}.`;
  return new HttpProblem(httpProblems.validation_failed, { detail, errors });
}

export function statementProblems(): readonly Problem[] {
  return [
    httpProblems.outcome_unknown,
    auditProblems.chain_rewound,
    auditProblems.signing_key_missing,
  ];
}
