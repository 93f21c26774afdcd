/**
 * Codex's part of the script from `halod setup --print --managed`. It installs `requirements.toml`,
 * which users cannot override.
 */
import type { ManagedSteps } from '../parts/setup.js';
import type { Setting } from '../settings/table.js';

/** Marks a `requirements.toml` that the script may replace. */
const MARK = '# Written by halod setup.';

export function managedSteps(
  file: string,
  settings: readonly Setting[],
  textOf: (settings: readonly Setting[]) => string,
): ManagedSteps {
  const checks = `file=/etc/codex/requirements.toml
[ ! -e "$file" ] || grep -qxF '${MARK}' "$file" ||
  fail "$file is your own: move it aside, and add its content to the end of this script"
`;
  const required = settings.map((setting) =>
    setting.path[0] === 'web_search'
      ? { file, path: ['allowed_web_search_modes'], value: [setting.value] }
      : setting,
  );
  const text = textOf([...required, { file, path: ['features', 'hooks'], value: true }]);
  return { checks, files: [{ mode: '644', path: '"$file"', text: `${MARK}\n${text}` }] };
}
