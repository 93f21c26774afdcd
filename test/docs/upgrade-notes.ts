import { readFileSync } from 'node:fs';

/** The changelog of every release after `version`, such as `2.0.0`. */
export function notesSince(version: string): string {
  const changelog = readFileSync('CHANGELOG.md', 'utf8');
  return changelog.slice(0, changelog.indexOf(`\n## ${version}\n`));
}
