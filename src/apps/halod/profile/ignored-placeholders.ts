/**
 * Keeps a sandbox's placeholder files in the user's global Git ignore file. `git add -A` stages
 * nothing if it finds one. The section comes first, so that the user's own patterns override it.
 */
import { existsSync, readFileSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { whyUnreadable } from '#cli/files/private-file.js';
import { type Finding, note } from '#coding-agents/finding.js';
import { Programs } from '../coverage/programs.js';
import { readSaved, save } from '../coverage/saved.js';
import { homeOf } from '../home.js';
import type { Surroundings } from '../setup/installations.js';
import { requireWritable, write } from '../setup/settings-file.js';

const BEGIN = '# Written by halod: placeholders of a sandbox. Your patterns below override these.';
const END = '# End of the patterns from halod.';
const SECTION = new RegExp(String.raw`${BEGIN}\r?\n[\s\S]*?${END}(?:\r?\n|$)`);
const BOM = '\ufeff';
const SAVED_NAME = 'git-ignore';

interface Saved {
  /** The file that has the section. */
  readonly file?: string;
  readonly failure?: string;
}

/** Without placeholders, it removes the section. Never rejects: `halod status` shows a failure. */
export async function ignorePlaceholders(
  placeholders: readonly string[],
  surroundings: Surroundings,
): Promise<void> {
  const { state } = surroundings;
  const before = readSaved<Saved>(state, SAVED_NAME)?.file;
  if (placeholders.length === 0 && before === undefined) return;
  const file = placeholders.length === 0 ? undefined : await ignoreFileOf(surroundings);
  if (before !== undefined && before !== file) await replaceSection(before, '', surroundings);
  const failure = file && (await replaceSection(file, sectionOf(placeholders), surroundings));
  save(state, SAVED_NAME, { file, failure });
}

export function placeholderFindings({ state }: Surroundings): Finding[] {
  const { file, failure } = readSaved<Saved>(state, SAVED_NAME) ?? {};
  if (failure === undefined) return [];
  const text = `\`git add -A\` fails in the sandbox, as halod cannot change ${file} (${failure}).`;
  return [note(text, 'Correct that and run `halod profile`, or have agents add files by name.')];
}

/** A placeholder is never a directory, so a real directory of that name stays visible. */
function sectionOf(placeholders: readonly string[]): string {
  const patterns = placeholders.flatMap((path) =>
    path.endsWith('/') ? [`/${path.slice(0, -1)}`, `!/${path}`] : [`/${path}`],
  );
  return [BEGIN, ...patterns, END, ''].join('\n');
}

async function ignoreFileOf({ environment, host }: Surroundings): Promise<string> {
  const command = ['git', 'config', '--includes', '--path', '--get', 'core.excludesFile'];
  const configured = (await new Programs(environment, host).run(command, undefined)).out.trim();
  if (isAbsolute(configured)) return configured;
  const directory = environment['XDG_CONFIG_HOME'] || join(homeOf(environment), '.config');
  return join(directory, 'git', 'ignore');
}

/** Returns why it failed. */
async function replaceSection(
  file: string,
  section: string,
  { host }: Surroundings,
): Promise<string | undefined> {
  try {
    const bytes = existsSync(file) ? readFileSync(file) : Buffer.alloc(0);
    const text = bytes.toString();
    if (bytes.includes(0) || !bytes.equals(Buffer.from(text))) return 'it is not UTF-8';
    const mark = text.startsWith(BOM) ? BOM : '';
    const changed = mark + section + text.slice(mark.length).replace(SECTION, '');
    if (changed === text) return undefined;
    if (!isWritable(file)) return 'it is read-only';
    await write(file, changed, host.random);
    return undefined;
  } catch (error) {
    return whyUnreadable(error);
  }
}

function isWritable(file: string): boolean {
  try {
    requireWritable(file);
    return true;
  } catch {
    return false;
  }
}
