/** Every documented command and option exists. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { containing, matches } from '../fixtures/match.js';
import { helpOf } from '../fixtures/programs/command-help.js';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const PAGES = ['README.md', 'CONTRIBUTING.md']
  .concat(
    readdirSync(join(ROOT, 'docs'), { recursive: true, encoding: 'utf8' }).map(
      (name) => `docs/${name}`,
    ),
  )
  .filter((page) => page.endsWith('.md'));
/** A command at the start of a line or in backticks, up to the first pipe. */
const COMMAND = /(?:^ *|`)(halo|halo-server|halo-gateway|halo-shadow|halod) ((?:\\\n|[^`\n|])+)/gm;

t.test('every documented command exists, with options that its help lists', async (t) => {
  let tried = 0;
  for (const page of PAGES) {
    const text = readFileSync(join(ROOT, page), 'utf8');
    for (const [, program = '', rest = ''] of text.matchAll(COMMAND)) {
      const words = rest.replaceAll('\\\n', ' ').trim().split(/\s+/);
      const [command = '', subcommand = ''] = words.filter((word) => /^[a-z][a-z-]+$/.test(word));
      const path = [
        'gateway',
        'devices',
        'user',
        'audit',
        'budget',
        'session',
        'policy',
        'command',
        'connection',
        'exception',
        'exp',
        'finding',
        'fleet',
        'key',
        'mandate',
        'request',
        'session',
        'token',
      ].includes(command)
        ? [command, subcommand]
        : [command];
      const known = await helpOf(
        program,
        path.filter((word) => word !== ''),
      );
      const shown = `${page}: ${program} ${rest.trim()}`;
      if (command !== '') matches(t, known, containing(`Usage: ${program} ${command}`), shown);
      for (const option of rest.match(/(?<=\s|^)--[a-z-]+/g) ?? []) {
        t.match(known, new RegExp(` ${option}\\b`), shown);
      }
      tried += 1;
    }
  }
  t.ok(tried > 40, `${tried} commands`);
});

t.test('no page, program or script can fetch a package that has the name of a program', (t) => {
  const fetching = /\b(?:npx|bunx|dlx|npm (?:exec|install|i))(?: +-[\w-]*)* +halo[\w-]*/g;
  const sources = ['src', 'load', 'scripts', 'deploy', '.ci', '.github'].flatMap((folder) =>
    readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' }).map((name) =>
      join(folder, name),
    ),
  );
  const found = [...PAGES, 'CHANGELOG.md', 'SECURITY.md', ...sources]
    .filter((path) => statSync(join(ROOT, path)).isFile())
    .flatMap((path) => {
      const commands = readFileSync(join(ROOT, path), 'utf8').match(fetching) ?? [];
      return commands.map((command) => `${path}: ${command}`);
    });
  t.strictSame(found, []);
  t.end();
});

t.test('a checkout has each program of the package in bin', (t) => {
  const { bin } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  t.strictSame(readdirSync(join(ROOT, 'bin')).sort(), Object.keys(bin).sort());
  for (const [name, path] of Object.entries(bin)) {
    matches(t, readFileSync(join(ROOT, 'bin', name), 'utf8'), containing(`/../${path}"`));
  }
  t.end();
});
