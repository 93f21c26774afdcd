import { decisions } from '#actors/decisions/contract.js';
import type { HookSettings } from '#policy/files/halos-file.js';
import type { OverviewContext } from './context.js';

/**
 * Adds the hooks' mode to the overview. Observing is a stage of a rollout, so it is never a
 * problem.
 */
export async function checkHookMode({ ask }: OverviewContext): Promise<{ hooks?: HookSettings }> {
  const hooks = await ask(decisions).hookSettings();
  return hooks === null ? {} : { hooks };
}
