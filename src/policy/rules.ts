/** Lists a policy's rules with their effects and messages, for display. */
import type { ReadyPolicy } from './validation/check-policy.js';

export const RULE_EFFECTS = ['forbid', 'approval', 'confirm', 'permit'] as const;
/** What a trial can do to a rule. */
export const RULE_CHANGES = ['added', 'changed', 'removed'] as const;

export interface Rule {
  readonly id: string;
  readonly effect: (typeof RULE_EFFECTS)[number];
  readonly message?: string;
}

export function rulesIn({ policies, approvals, confirmations, messages }: ReadyPolicy): Rule[] {
  const permitEffect = (id: string): Rule['effect'] => {
    if (approvals.has(id)) return 'approval';
    return confirmations.has(id) ? 'confirm' : 'permit';
  };
  return policies.map(({ id, isPermit }) => {
    const message = messages.get(id);
    return { id, effect: isPermit ? permitEffect(id) : 'forbid', ...(message && { message }) };
  });
}
