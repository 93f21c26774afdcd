/**
 * Applies the rules on a resource's other names, its *aliases*. A model or a tool can be spelled in
 * several ways, and a forbid on one spelling must cover them all. So the request is also evaluated
 * under each alias, which can only make the verdict stricter.
 */
import { strictness, type Verdict } from './verdict.js';

/** Evaluates the request for another resource ID, without the `ignored` policies. */
type EvaluateAs = (id: string, ignored: readonly string[]) => Verdict;

/**
 * Returns the strictest of `own` and the aliases' restrictions. `unnamed` are IDs that no policy
 * names.
 */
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
 * Returns the verdict of the rules that restrict this alias in particular. A rule that also matches
 * an unnamed resource, such as `forbid … unless { resource == X }`, is not a rule on the alias. It
 * is left out, or an allow list would have to contain every spelling.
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

/**
 * Whether an alias's verdict counts. An alias needs no permit, and need not be in the schema. A
 * rule's arguments must be valid.
 */
function isRestriction({ result, cause }: Verdict): boolean {
  if (result === 'allow' || cause?.code === 'no_policy_permits') return false;
  return cause?.code !== 'request_invalid' || cause.detail.includes('context.arguments');
}
