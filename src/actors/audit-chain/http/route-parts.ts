/** The query parameter, errors and JSON helper that several routes of the audit log share. */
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

/** The errors of a route that appends a statement, such as a checkpoint, to the log. */
export function statementProblems(): readonly Problem[] {
  return [
    httpProblems.outcome_unknown,
    auditProblems.chain_rewound,
    auditProblems.signing_key_missing,
  ];
}

/**
 * Returns an object's JSON without its braces, for a response that is assembled as text. Records
 * are sent as they are stored: parsing and printing one again could change the bytes that its hash
 * covers, and hide a change from the reader.
 */
export function jsonMembers(object: object): string {
  return JSON.stringify(object).slice(1, -1);
}
