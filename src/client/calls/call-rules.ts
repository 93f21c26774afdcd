/** Extracts the policy rules from a decision's reasons, for the `rules` of a call record. */

/** A rule's `@id`, or a built-in reason such as `no_policy_permits`. */
export const RULE_ID = /^[A-Za-z0-9][A-Za-z0-9._/-]{0,127}$/;
/** The most rules in a record, which is far more than match one call. */
export const CALL_RULES_MAX = 16;

/** Reasons that are not rules. They qualify the rules that come with them, or report a kill. */
const NO_RULE = /^(?:confirmation_required$|halod_outdated$|mandate_|exception:|killed:)/;
const FAILED_RULE = /^evaluation_failed:(?=\S)/;

/**
 * Returns the rules among the reasons of a decision that did not simply allow the call, or
 * undefined if there are none. A reason with details, such as `request_invalid: …`, counts under
 * its code.
 */
export function rulesOf(reasons: readonly string[]): string[] | undefined {
  const codes = reasons
    .filter((reason) => !NO_RULE.test(reason))
    .map((reason) => reason.replace(FAILED_RULE, '').split(':', 1)[0] ?? '');
  const rules = new Set(codes.filter((code) => RULE_ID.test(code)));
  return rules.size === 0 ? undefined : [...rules].slice(0, CALL_RULES_MAX);
}

/** Returns the exceptions among a decision's reasons. No rule's ID contains a colon. */
export function exceptionsIn(reasons: readonly string[]): { rule: string; request: string }[] {
  return reasons.flatMap((reason) => {
    const [, rule, request] = /^exception:([^:]+):(.+)$/.exec(reason) ?? [];
    return rule === undefined || request === undefined ? [] : { rule, request };
  });
}
