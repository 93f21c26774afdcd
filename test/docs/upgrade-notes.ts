import { readdirSync, readFileSync } from 'node:fs';

/** The notes of every release after `version`, such as `1.4.0`, as one text. */
export function notesSince(version: string): string {
  const [, minor] = version.split('.').map(Number);
  return readdirSync('docs/releases')
    .filter((name) => Number(name.split('.')[1]) > minor!)
    .map((name) => readFileSync(`docs/releases/${name}`, 'utf8'))
    .join('\n');
}
