/** The error catalog: every problem that the HTTP layer or a route declares, by code. */

import type { Problem } from '#runtime/problem.js';
import { httpProblems, problemOfCode } from './problems.js';

export type Catalog = ReadonlyMap<string, Problem>;

export function catalogOf(
  routes: ReadonlyArray<{ readonly problems: readonly Problem[] }>,
): Catalog {
  const named = routes.flatMap((route) => route.problems);
  const catalog = new Map<string, Problem>();
  for (const problem of [...Object.values(httpProblems), ...named]) {
    const known = catalog.getOrInsert(problem.code, problem);
    if (known !== problem) throw new Error(`two problems have the code ${problem.code}`);
  }
  return catalog;
}

/** The problem for an actor's error code. An undeclared code is a bug, and maps to a 500. */
export function problemFor(code: string, catalog: Catalog): Problem {
  return catalog.get(code) ?? problemOfCode(code);
}
