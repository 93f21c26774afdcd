/** The files, pages and headings that the docs refer to exist, and their tables are whole. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t from 'tap';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const PAGES = [
  'README.md',
  'CONTRIBUTING.md',
  'CHANGELOG.md',
  'SECURITY.md',
  ...readdirSync(join(ROOT, 'docs'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md'))
    .map((name) => `docs/${name}`),
];

const textOf = (page: string): string => readFileSync(join(ROOT, page), 'utf8');

/** The anchors of a page's headings, as repository hosts generate them. */
function anchorsOf(page: string): string[] {
  const headings = textOf(page).matchAll(/^#{1,6} (.+)$/gm);
  return [...headings].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N}_ -]/gu, '')
      .replaceAll(' ', '-'),
  );
}

t.test('every link points to an existing file and heading', async (t) => {
  for (const page of PAGES) {
    for (const [, link = ''] of textOf(page).matchAll(/\]\(([^)\s]+)\)/g)) {
      if (/^https?:/.test(link)) continue;
      const [file = '', anchor] = link.split('#');
      const target = file === '' ? page : join(dirname(page), file);
      t.ok(existsSync(join(ROOT, target)), `${page}: ${link}`);
      if (anchor !== undefined) t.ok(anchorsOf(target).includes(anchor), `${page}: ${link}`);
    }
  }
});

t.test('every path that a page names exists', async (t) => {
  const path = /`((?:src|test|docs|deploy|load|migrations|scripts|\.ci)\/[\w./-]*\w\/?)`/g;
  for (const page of PAGES) {
    for (const [, name = ''] of textOf(page).matchAll(path)) {
      const isExample = name === 'test/my-first.test.ts';
      t.ok(isExample || existsSync(join(ROOT, name)), `${page}: ${name}`);
    }
  }
});

t.test('bare file names in request-flow.md are in a folder that it named before', async (t) => {
  const words = [...textOf('docs/internals/request-flow.md').matchAll(/`([\w./-]+\.ts)`/g)];
  const folders = new Set<string>();
  for (const [, name = ''] of words) {
    if (name.includes('/')) folders.add(dirname(name));
    else
      t.ok(
        [...folders].some((folder) => existsSync(join(ROOT, folder, name))),
        name,
      );
  }
});

t.test('no table is wrapped like a paragraph', async (t) => {
  for (const page of PAGES) {
    const prose = textOf(page).replaceAll(/^ *```[\s\S]*?^ *```/gm, '');
    const lines = prose.split('\n').map((line) => line.trim());
    const isBroken = (line: string): boolean =>
      line.startsWith('|') !== line.endsWith('|') || /\w.*\|-{3}/.test(line);
    t.strictSame(lines.filter(isBroken), [], page);
  }
});

t.test('every page and heading that a program or a deployment file names exists', async (t) => {
  const named =
    /\b(?:getting-started|guides|operations|integrations|reference)\/[\w-]+\.md[#\w-]*/g;
  const files = ['src', 'deploy', 'examples'].flatMap((folder) =>
    readdirSync(join(ROOT, folder), { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => join(parentPath, name)),
  );
  const links = new Set(files.flatMap((file) => readFileSync(file, 'utf8').match(named) ?? []));
  t.ok(links.has('operations/monitoring.md#halosproblem'));
  for (const link of links) {
    const [page, anchor] = link.split('#');
    t.ok(PAGES.includes(`docs/${page}`), link);
    if (anchor !== undefined) t.ok(anchorsOf(`docs/${page}`).includes(anchor), link);
  }
});

t.test('each page is in the users’ index or in the contributors’, and not in both', async (t) => {
  const forUsers = textOf('docs/README.md');
  const forContributors = textOf('docs/internals/README.md');
  // Decision records have an index of their own.
  const pages = PAGES.filter((page) => /^docs\/[^/]+\/(?!README)[^/]+$/.test(page));
  t.ok(pages.length > 0);
  for (const page of pages) {
    const isInternal = page.startsWith('docs/internals/');
    t.equal(forUsers.includes(`](${page.slice('docs/'.length)})`), !isInternal, page);
    if (isInternal) t.ok(forContributors.includes(`](${basename(page)})`), page);
  }
});

t.test('the required pages mention replicas and Helm only in links', async (t) => {
  const required = [...textOf('docs/README.md').matchAll(/^\d\. \[.*?\]\((.*?)\)/gm)];
  t.equal(required.length, 6);
  for (const [, page = ''] of required) {
    const prose = textOf(`docs/${page}`).replaceAll(/\[[^\]]*\]\([^)]*\)/g, '');
    t.strictSame(prose.match(/.*\b(replicas?|Helm|Kubernetes|[Rr]elease \d).*/g), null, page);
  }
});
