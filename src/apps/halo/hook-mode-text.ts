import { isRecord } from '#runtime/json.js';

/** The line of `halo status` for an overview whose hooks only observe, or ''. */
export function hookModeText(overview: unknown): string {
  const hooks = isRecord(overview) ? overview['hooks'] : undefined;
  if (!isRecord(hooks) || hooks['mode'] !== 'observe') return '';
  return 'Hooks only observe: the policy stops no command. See Policy in the console.\n';
}
