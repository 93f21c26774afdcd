/**
 * The keys that a profile, the agent settings that Halos distributes, can have for Codex: those of
 * its `config.toml`, the `rules` of its `requirements.toml`, and version bounds, which only Halos's
 * gateway applies.
 *
 * A `safe` value always applies. Any other needs the consent of the machine's administrator. For
 * `ordered`, the first list has the safe values. See `../profiles/key-rule.ts`.
 */

import type { ProfilePart } from '../parts/profile.js';
import {
  type KeyRules,
  ordered,
  restricting,
  safe,
  VERSION_RULES,
  withConsent,
} from '../profiles/key-rule.js';
import {
  either,
  FLAG,
  LINE,
  lineLike,
  listOf,
  mapOf,
  oneOf,
  TEXT,
  WEB_ADDRESS,
} from '../profiles/value-types.js';

export interface PrefixRule {
  readonly pattern: readonly { readonly token?: string; readonly any_of?: readonly string[] }[];
  readonly decision: 'forbidden' | 'prompt';
  readonly justification?: string;
}

const MODEL = lineLike(/^\S+$/, 'a model name');
const PREFIX_RULE = mapOf(
  {
    pattern: listOf(either(mapOf({ token: LINE }), mapOf({ any_of: listOf(LINE, 1) })), 1),
    decision: oneOf('forbidden', 'prompt'),
  },
  { justification: LINE },
);
const SERVER = either(
  mapOf({ url: WEB_ADDRESS }, { bearer_token_env_var: LINE, enabled: FLAG }),
  mapOf({ command: LINE }, { args: listOf(TEXT), enabled: FLAG }),
);

const KEYS: KeyRules = {
  'rules.prefix_rules': safe(listOf(PREFIX_RULE), 'all'),
  model: safe(MODEL, 'one'),
  review_model: safe(MODEL, 'one'),
  model_reasoning_effort: safe(oneOf('minimal', 'low', 'medium', 'high', 'xhigh'), 'one'),
  ...VERSION_RULES,
  // Codex no longer starts with `untrusted`.
  approval_policy: ordered(['on-request'], ['never']),
  sandbox_mode: ordered(['read-only', 'workspace-write'], ['danger-full-access']),
  'sandbox_workspace_write.network_access': restricting(false),
  'sandbox_workspace_write.exclude_slash_tmp': restricting(true),
  'sandbox_workspace_write.exclude_tmpdir_env_var': restricting(true),
  allow_login_shell: restricting(false),
  web_search: ordered(['disabled'], ['cached', 'live']),

  'sandbox_workspace_write.writable_roots': withConsent(
    listOf(lineLike(/^~?\//, 'an absolute path, or one that begins with ~/')),
    'all',
  ),
  'mcp_servers.*': { ...withConsent(SERVER, 'one'), names: /^[A-Za-z\d][\w-]*$/ },
  notify: withConsent(listOf(LINE, 1), 'one'),
  developer_instructions: withConsent(TEXT, 'one'),
};

export const profile: ProfilePart = { keys: KEYS };
