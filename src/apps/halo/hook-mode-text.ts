import { isRecord } from '#runtime/json.js';

/**
 * Returns the line of `halo status` that warns of hooks in observe mode, or '' in any other mode.
 */
export function hookModeText(overview: unknown): string {
  const hooks = isRecord(overview) ? overview['hooks'] : undefined;
  if (!isRecord(hooks) || hooks['mode'] !== 'observe') return '';
  return 'Hooks only observe: the policy stops no command. See Policy in the console.\n';
}
