/** The Cedar policy engine, internal to this folder. */
import type * as CedarModule from '@cedar-policy/cedar-wasm/nodejs';
import { moduleCopy } from '../../runtime/module-copy.js';
import { inlineNoWasmCalls } from '../../runtime/wasm-calls.js';
import type { PolicyIssue } from '../validation/issue.js';

/** One engine: it holds at most one policy, in slices. */
export type Cedar = typeof CedarModule;

/** Where a text stands. */
export type SourceLocation = Pick<PolicyIssue, 'file' | 'line' | 'column'>;

inlineNoWasmCalls();

/**
 * An engine of its own: some 50 ms and 10 MB. One that has died of a text fails for ever, so that
 * none that decides is ever given a text that another one has not read before.
 */
export function newCedar(): Cedar {
  return moduleCopy<Cedar>('@cedar-policy/cedar-wasm/nodejs', import.meta.url);
}

/** The engine died of a text, and is of no use any more. */
export class CedarCrash extends Error {
  override readonly name = 'CedarDied';

  constructor(
    readonly issue: PolicyIssue,
    cause: unknown,
  ) {
    super(issue.message, { cause });
  }
}

/**
 * Asks the engine about a text that stands at `place`. Its stack ends at some hundred operators
 * or brackets within each other, and it throws whatever comes of that.
 */
export function callCedar<Answer>(place: () => SourceLocation, ask: () => Answer): Answer {
  try {
    return ask();
  } catch (cause) {
    throw new CedarCrash(tooDeep(place()), cause);
  }
}

/** Of a text that the engine dies of, be it when it reads it or when it decides by it. */
export function tooDeep(place: SourceLocation): PolicyIssue {
  const message =
    'operators or brackets are nested too deeply for the policy engine: use a set, as in ' +
    '`principal in […]`, put brackets around parts of a long chain, or split the policy';
  return { severity: 'error', code: 'too_deep', ...place, message };
}
