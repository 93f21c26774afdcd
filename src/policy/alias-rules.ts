/** Applies the rules on a resource's other names. They can only make a verdict stricter. */
import { CONFIRMATION_REQUIRED } from './request/request.js';

export interface PolicyVerdict {
  readonly decision: 'allow' | 'deny' | 'needs_approval';
  /** Ids of the policies that decided, or one of `no_policy_permits`, `request_invalid` … */
  readonly reasons: readonly string[];
}

/** Evaluates the request for another resource ID, without the `ignored` policies. */
type EvaluateAs = (id: string, ignored: readonly string[]) => PolicyVerdict;

/** The strictness of a verdict that no other can exceed. */
const DENIED = 3;

export function strictness({ decision, reasons }: PolicyVerdict): number {
  if (decision === 'allow') return 0;
  if (decision === 'needs_approval') return 2;
  return reasons[0] === CONFIRMATION_REQUIRED ? 1 : DENIED;
}

/** `unnamed`: IDs that no policy names. */
export function withAliasRules(
  own: PolicyVerdict,
  aliases: readonly string[],
  unnamed: readonly string[],
  evaluateAs: EvaluateAs,
): PolicyVerdict {
  let strictest = own;
  for (const alias of aliases) {
    if (strictness(strictest) === DENIED) break;
    const found = restrictionOf(alias, unnamed, evaluateAs);
    if (found !== undefined && strictness(found) > strictness(strictest)) strictest = found;
  }
  return strictest;
}

/**
 * A rule that also matches an unnamed resource, such as `forbid … unless { resource == X }`, is not
 * a rule on the alias. It is left out, or an allow list would have to contain every spelling.
 */
function restrictionOf(
  alias: string,
  unnamed: readonly string[],
  evaluateAs: EvaluateAs,
): PolicyVerdict | undefined {
  let ignored: readonly string[] = [];
  for (;;) {
    const verdict = evaluateAs(alias, ignored);
    if (!isRestriction(verdict)) return undefined;
    const ofAny = new Set(unnamed.flatMap((id) => evaluateAs(id, ignored).reasons));
    const general = verdict.reasons.filter(
      (id) => ofAny.has(id) && id !== CONFIRMATION_REQUIRED && !ignored.includes(id),
    );
    if (general.length === 0) return verdict;
    ignored = [...ignored, ...general];
  }
}

/** An alias needs no permit, and need not be in the schema. A rule's arguments must be valid. */
function isRestriction({ decision, reasons: [reason = ''] }: PolicyVerdict): boolean {
  if (decision === 'allow' || reason === 'no_policy_permits') return false;
  return !reason.startsWith('request_invalid') || reason.includes('context.arguments');
}
