/** Applies the rules on a resource's other names. They can only make a verdict stricter. */
import { strictness, type Verdict } from './verdict.js';

/** Evaluates the request for another resource ID, without the `ignored` policies. */
type EvaluateAs = (id: string, ignored: readonly string[]) => Verdict;

/** `unnamed`: IDs that no policy names. */
export function withAliasRules(
  own: Verdict,
  aliases: readonly string[],
  unnamed: readonly string[],
  evaluateAs: EvaluateAs,
): Verdict {
  let strictest = own;
  for (const alias of aliases) {
    if (strictest.result === 'deny') break;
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
): Verdict | undefined {
  let ignored: readonly string[] = [];
  for (;;) {
    const verdict = evaluateAs(alias, ignored);
    if (!isRestriction(verdict)) return undefined;
    const ofAny = new Set(unnamed.flatMap((id) => evaluateAs(id, ignored).rules));
    const general = verdict.rules.filter((id) => ofAny.has(id) && !ignored.includes(id));
    if (general.length === 0) return verdict;
    ignored = [...ignored, ...general];
  }
}

/** An alias needs no permit, and need not be in the schema. A rule's arguments must be valid. */
function isRestriction({ result, cause }: Verdict): boolean {
  if (result === 'allow' || cause?.code === 'no_policy_permits') return false;
  return cause?.code !== 'request_invalid' || cause.detail.includes('context.arguments');
}
