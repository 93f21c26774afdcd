/**
 * What a profile can set for Claude Code, with warnings and the settings that its keys imply. A
 * profile is the agent settings that administrators write in `profiles.yaml` for users' devices.
 */
import { isRecord } from '#runtime/json.js';
import type { ProfilePart } from '../parts/profile.js';
import { CLAUDE_CODE_KEYS } from './profile-keys.js';

const MODEL_ALIASES = ['default', 'best', 'fable', 'opus', 'opusplan', 'sonnet', 'haiku'];

export const profile: ProfilePart = {
  keys: CLAUDE_CODE_KEYS,
  warningsOf: ({ model, availableModels }) =>
    Object.entries({ model, availableModels }).flatMap(([key, value]) =>
      [value]
        .flat()
        .filter(isDoubtfulModel)
        .map((name) => ({
          key,
          message: `names ${name}, which works only if your gateway has a model of that name`,
        })),
    ),
  /**
   * Returns further settings that the profile's restrictions need. `profileValue` looks up a dotted
   * key in the profile. The second argument is the existing settings that the profile is added to,
   * so `sandbox` is what the user already has.
   */
  impliedBy(profileValue, { sandbox }) {
    const hasSandbox = isRecord(sandbox) && sandbox['enabled'] === true;
    const isNewSandbox = profileValue('sandbox.enabled') === true && !hasSandbox;
    return {
      // By default, Claude Code runs a sandboxed command without asking the user. A profile that
      // turns the sandbox on would thus remove permission prompts, although it means to restrict.
      ...(isNewSandbox && { sandbox: { autoAllowBashIfSandboxed: false } }),
      // By default, `availableModels` does not restrict the default model, which most users keep.
      ...(profileValue('availableModels') !== undefined && { enforceAvailableModels: true }),
    };
  },
};

/**
 * Whether a model's name is a single word but not an alias. That is usually a typo, with which
 * every prompt would fail.
 */
function isDoubtfulModel(name: unknown): boolean {
  return typeof name === 'string' && /^[a-z]+$/i.test(name) && !MODEL_ALIASES.includes(name);
}
