/** The pages for contributors match the source tree, the server's actors and the tests. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import t from 'tap';
import { type ActorEnvironment, actorDefinition } from '#apps/server/actors.js';
import { MODULES } from '#apps/server/modules.js';
import { ACTOR_BOUNDS, type ActorBounds } from '#runtime/actors/actor.js';
import { systemRandom } from '#runtime/random.js';

const ARCHITECTURE = readFileSync('docs/internals/architecture.md', 'utf8');
const RUNTIME = readFileSync('docs/internals/runtime.md', 'utf8');

/** Stands in for the dependencies of actors that are defined but never started. */
const UNUSED: unknown = new Proxy(() => undefined, {
  get: (_, name) => (name === 'random' ? systemRandom : UNUSED),
  apply: () => UNUSED,
});

function filesIn(folder: string): string[] {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  return names.map((name) => `${folder}/${name}`);
}

function codeSpans(text: string): string[] {
  return [...text.matchAll(/`([^`\n]+)`/g)].map(([, span = '']) => span);
}

/** The body of the page's table whose first column has this heading. */
function tableRows(page: string, heading: string): string[][] {
  const table = page.split('\n\n').find((block) => block.startsWith(`| ${heading} |`));
  if (table === undefined) throw new Error(`No table starts with the column ${heading}.`);
  const lines = table.trimEnd().split('\n').slice(2);
  return lines.map((line) => line.split('|').map((cell) => cell.trim())).map((row) => row.slice(1));
}

function mailboxSizes({ readLane, writeLane, writeBatchMax }: ActorBounds): string[] {
  const sizes = [readLane.depthMax, writeLane.depthMax, writeBatchMax];
  return sizes.map((size) => size.toLocaleString('en-US'));
}

// `links.test.ts` checks the paths that start at the repository's root, including folders.
t.test('every source file and test that a page names exists', async (t) => {
  const pages = ['CONTRIBUTING.md', ...filesIn('docs/internals')].filter((page) =>
    page.endsWith('.md'),
  );
  const files = ['src', 'test', 'load', 'scripts'].flatMap(filesIn).map((file) => `/${file}`);
  const exists = (name: string): boolean =>
    files.some((file) => file.endsWith(`/${name}`) || file.endsWith(`/${name}.test.ts`));
  const named = pages.flatMap((page) =>
    codeSpans(readFileSync(page, 'utf8'))
      .filter((span) => /^[a-z][\w./-]*\.(tsx?|mjs|system|long)$/.test(span))
      .filter((name) => name !== 'test/my-first.test.ts')
      .map((name) => ({ page, name })),
  );
  t.ok(named.length > 0);
  t.strictSame(
    named.filter(({ name }) => !exists(name)),
    [],
  );
});

t.test('the map names exactly the top-level folders and the apps', async (t) => {
  for (const [heading, parent] of Object.entries({ Folder: 'src', App: 'src/apps' })) {
    const folders = readdirSync(parent, { withFileTypes: true })
      .filter((entry) => entry.isDirectory())
      .map(({ name }) => `${parent}/${name}`);
    const listed = tableRows(ARCHITECTURE, heading).flatMap(([folder = '']) => codeSpans(folder));
    t.strictSame(listed.sort(), folders.sort());
  }
});

t.test('the architecture page names every module once', async (t) => {
  const core = tableRows(ARCHITECTURE, 'Folder in `src/actors`').map(([folder = '']) => folder);
  const others = tableRows(ARCHITECTURE, 'Purpose').map(([, folders = '']) => folders);
  t.strictSame(
    [...core, ...others].flatMap(codeSpans).sort(),
    readdirSync('src/actors').sort(),
    'list each module in docs/internals/architecture.md',
  );
});

t.test('the actor table has exactly the server’s actors, threads and mailboxes', async (t) => {
  const [reads, writes, batch] = mailboxSizes(ACTOR_BOUNDS);
  const sentence = `${reads} reads and ${writes} writes, and a batch has up to ${batch} writes`;
  t.ok(RUNTIME.includes(sentence), sentence);
  const usual = mailboxSizes(ACTOR_BOUNDS).join(' / ');
  const actors = MODULES.map(({ contract: { name, facts } }) => {
    const { bounds } = actorDefinition(name, UNUSED as ActorEnvironment);
    const mailbox = mailboxSizes({ ...ACTOR_BOUNDS, ...bounds }).join(' / ');
    return `\`${name}\` | ${facts.threadIndex} | ${mailbox === usual ? 'Default' : mailbox}`;
  });
  const listed = tableRows(RUNTIME, 'Actor').map((row) => row.slice(0, 3).join(' | '));
  t.strictSame(listed.sort(), actors.sort(), 'list each actor in docs/internals/runtime.md');
});

t.test('each guarantee names its code, and tests that CI runs', async (t) => {
  const isHeading = ([text = '']: string[]): boolean => /^\*\*.*\*\*$/.test(text);
  const isCode = (path: string): boolean => /^(src|deploy)\//.test(path) && existsSync(path);
  const runsInCi = (path: string): boolean =>
    /^test\/.*(?<!\.long)\.test\.ts$/.test(path) && existsSync(path);
  const allAre = (cell: string, isValid: (path: string) => boolean): boolean =>
    codeSpans(cell).length > 0 && codeSpans(cell).every(isValid);
  const guarantees = tableRows(RUNTIME, 'Guarantee').filter((row) => !isHeading(row));
  t.ok(guarantees.length > 0);
  t.strictSame(
    guarantees.filter(
      ([, code = '', tests = '']) => !allAre(code, isCode) || !allAre(tests, runsInCi),
    ),
    [],
  );
});
