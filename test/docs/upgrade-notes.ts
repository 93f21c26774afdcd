import { readFileSync } from 'node:fs';

/** Both upgrade pages as one text, in which the newest release's notes come first. */
export const UPGRADE_NOTES = ['upgrade', 'upgrade-older']
  .map((page) => readFileSync(`docs/operations/${page}.md`, 'utf8'))
  .join('\n');
