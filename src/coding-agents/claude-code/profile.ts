/** What a profile can set for Claude Code, with warnings and the settings that its keys imply. */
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
  impliedBy(profileValue, { sandbox }) {
    const hasSandbox = isRecord(sandbox) && sandbox['enabled'] === true;
    const isNewSandbox = profileValue('sandbox.enabled') === true && !hasSandbox;
    return {
      // By default, a sandboxed command runs without asking, so a new sandbox would also permit.
      ...(isNewSandbox && { sandbox: { autoAllowBashIfSandboxed: false } }),
      // By default, the list does not apply to the default model, which most users keep.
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
