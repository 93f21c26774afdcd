/**
 * Creates instances of the Cedar engine, which is a WebAssembly module, and turns its crashes on
 * deeply nested text into validation issues.
 */
import type * as CedarModule from '@cedar-policy/cedar-wasm/nodejs';
import { moduleCopy } from '#runtime/module-copy.js';
import { setWasmFlags } from '#runtime/wasm-flags.js';
import type { PolicyIssue } from '../validation/issue.js';

/** One engine instance. It holds the slices of at most one policy version. */
export type Cedar = typeof CedarModule;

export type SourceLocation = Pick<PolicyIssue, 'file' | 'line' | 'column'>;

/**
 * Creates a separate WebAssembly instance. A crashed instance fails permanently, so another
 * instance parses each text before one that serves decisions does.
 */
export function newCedar(): Cedar {
  setWasmFlags();
  return moduleCopy<Cedar>('@cedar-policy/cedar-wasm/nodejs', import.meta.url);
}

/** The engine crashed on a text and is unusable. */
export class CedarCrash extends Error {
  override readonly name = 'CedarCrash';

  constructor(
    readonly issue: PolicyIssue,
    cause: unknown,
  ) {
    super(issue.message, { cause });
  }
}

/**
 * Runs an engine call on the text at `place`. The engine overflows its stack at a few hundred
 * nested operators or brackets, and then throws arbitrary errors.
 */
export function callCedar<Result>(place: () => SourceLocation, call: () => Result): Result {
  try {
    return call();
  } catch (cause) {
    throw new CedarCrash(tooDeep(place()), cause);
  }
}

/** The issue for a text that would crash the engine during parsing or evaluation. */
export function tooDeep(place: SourceLocation): PolicyIssue {
  const message =
    'operators or brackets are nested too deeply for the policy engine: use a set, as in ' +
    '`principal in […]`, put brackets around parts of a long chain, or split the policy';
  return { severity: 'error', code: 'too_deep', ...place, message };
}
