/** The policy rules that a call record names. */

/** A rule's `@id`, or a built-in reason such as `no_policy_permits`. */
export const RULE_ID = /^[A-Za-z0-9][A-Za-z0-9._/-]{0,127}$/;
/** Far more rules than match one call. */
export const CALL_RULES_MAX = 16;

/** These reasons qualify the rules that come with them, and a kill is not the policy's doing. */
const NO_RULE = /^(?:confirmation_required$|halod_outdated$|mandate_|exception:|killed:)/;
const FAILED_RULE = /^evaluation_failed:(?=\S)/;

/**
 * The rules among the reasons of a decision that did not simply allow the call. A reason with
 * details, such as `request_invalid: …`, counts under its code. Undefined if there are none.
 */
export function rulesOf(reasons: readonly string[]): string[] | undefined {
  const codes = reasons
    .filter((reason) => !NO_RULE.test(reason))
    .map((reason) => reason.replace(FAILED_RULE, '').split(':', 1)[0] ?? '');
  const rules = new Set(codes.filter((code) => RULE_ID.test(code)));
  return rules.size === 0 ? undefined : [...rules].slice(0, CALL_RULES_MAX);
}

/** The exceptions among a decision's reasons. No rule's ID contains a colon. */
export function exceptionsIn(reasons: readonly string[]): { rule: string; request: string }[] {
  return reasons.flatMap((reason) => {
    const [, rule, request] = /^exception:([^:]+):(.+)$/.exec(reason) ?? [];
    return rule === undefined || request === undefined ? [] : { rule, request };
  });
}
