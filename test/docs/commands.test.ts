/** Every documented command and option exists. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { runHalo } from '../../src/cli/halo/program.js';
import { runHaloGateway } from '../../src/cli/halo-gateway/program.js';
import { runHaloServer } from '../../src/cli/halo-server/program.js';
import { runHaloShadow } from '../../src/cli/halo-shadow/program.js';
import { runHalod } from '../../src/cli/halod/program.js';
import type { Console } from '../../src/command-line/console.js';
import { containing, matches } from '../fixtures/match.js';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const PAGES = ['README.md', 'CONTRIBUTING.md']
  .concat(
    readdirSync(join(ROOT, 'docs'), { recursive: true, encoding: 'utf8' }).map(
      (name) => `docs/${name}`,
    ),
  )
  .filter((page) => page.endsWith('.md'));
/** A command at the start of a line or in backticks, up to the first pipe. */
const COMMAND =
  /(?:^ *|`)(?:npx )?(halo|halo-server|halo-gateway|halo-shadow|halod) ((?:\\\n|[^`\n|])+)/gm;

const RUN: Readonly<Record<string, typeof runHalo>> = {
  'halo-server': runHaloServer,
  'halo-gateway': runHaloGateway,
  'halo-shadow': runHaloShadow,
  halod: runHalod,
};

/** The help of the deepest subcommand that these words name. */
async function helpOf(program: string, words: readonly string[]): Promise<string> {
  let out = '';
  const console: Console = {
    environment: {},
    out: (text) => {
      out += text;
    },
    err: () => undefined,
  };
  const run = RUN[program] ?? runHalo;
  const exitCode = await run([...words, '--help'], console);
  return exitCode === 0 ? out : '';
}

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
        'exp',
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
