/**
 * Lists the Git and package commands that agents type most, each with its most frequent form. The
 * sandbox test runs harmless versions of them. Here they are only parsed, never run.
 *
 * Usage: node dist/load/accidents/frequent.js FILE...
 */
import { readFileSync } from 'node:fs';
import { sampleCommands, valuesIn } from '#coding-agents/literals/samples.js';
import type { Sample } from './collect.js';

const PROGRAMS = 'git npm npx pnpm yarn bun bunx pip uv uvx cargo go'.split(' ');
/** The operand of these is a script or a package, which differs between projects. */
const RUNNERS = ['npx', 'bunx', 'uvx'];
const LISTED_MAX = 60;
const FORMS_MAX = 4;

const forms = new Map<string, string[]>();
for (const path of process.argv.slice(2)) {
  for (const line of readFileSync(path, 'utf8').split('\n').filter(Boolean)) {
    for (const request of sampleCommands((JSON.parse(line) as Sample).command)) {
      const { resource } = request;
      if (!PROGRAMS.includes(resource)) continue;
      const own = valuesIn([request], 'subcommands').find((one) => one.startsWith(`${resource} `));
      const name = RUNNERS.includes(resource) ? resource : (own ?? resource);
      const [command = ''] = valuesIn([request], 'command');
      const options = command.split(/\s/, 6).filter((word) => /^--?[a-z][\w-]*$/i.test(word));
      const form = [...options, ...(/ origin\//.test(command) ? ['origin/…'] : [])].join(' ');
      if (!forms.get(name)?.push(form)) forms.set(name, [form]);
    }
  }
}

function frequentIn(texts: readonly string[]): string {
  const counts = new Map<string, number>();
  for (const text of texts) counts.set(text, (counts.get(text) ?? 0) + 1);
  return [...counts]
    .sort(([, one], [, other]) => other - one)
    .slice(0, FORMS_MAX)
    .map(([text, count]) => `${text || '(plain)'}: ${count}`)
    .join(', ');
}

const ranked = [...forms].sort(([, one], [, other]) => other.length - one.length);
for (const [name, all] of ranked.slice(0, LISTED_MAX)) {
  process.stdout.write(`${all.length}\t${name}\t${frequentIn(all)}\n`);
}
