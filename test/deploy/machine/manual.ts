/** The manual's own commands, so that a test fails if the manual is wrong. */
import { readFileSync } from 'node:fs';

/** The pages' only shell block that contains `text`, or else such a command in their prose. */
export function fromManual(page: string | readonly string[], text: string): string {
  const content = [page]
    .flat()
    .map((one) => readFileSync(`docs/${one}.md`, 'utf8'))
    .join('\n');
  for (const pattern of [/```sh\n(.*?)```/gs, /`([^`\n]+)`/g]) {
    const all = [...content.matchAll(pattern)].map(([, commands]) => commands!.trim());
    const found = [...new Set(all.filter((commands) => commands.includes(text)))];
    if (found.length > 1) throw new Error(`${page} has several commands with ${text}`);
    if (found.length === 1) return found[0]!;
  }
  throw new Error(`${page} has no command with ${text}`);
}

const SHARED = ['getting-started/production', 'operations/server-alone'];
const SERVICE = [...SHARED, 'operations/compose', 'operations/policy-from-git'];
const BACKUP = [...SHARED, 'operations/backup', 'operations/restore-a-database'];

export const fromServicePage = (text: string): string => fromManual(SERVICE, text);
export const fromBackupPage = (text: string): string => fromManual(BACKUP, text);
