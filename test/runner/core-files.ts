/** The core files: the tests that `.ci/run` runs on the Node of the container image. */
import { readFileSync } from 'node:fs';
import { isBasic } from './selection.js';

const RUNTIME_PAGE = new URL('../../../docs/internals/runtime.md', import.meta.url);

/** The basic files that depend most on Node's version and on the front end. */
const HTTP_AND_GATEWAY = /http\/|gateway/;
const TUTORIAL = 'docs/tutorial.system.test.js';

/** The paths below `dist/test` of the files that a page's table of guarantees names. */
export function guaranteeFiles(page: string): string[] {
  const table = page.split('\n\n').find((block) => block.startsWith('| Guarantee |')) ?? '';
  const files = [...table.matchAll(/`test\/([^`]+\.test)\.ts`/g)].map(([, path]) => `${path}.js`);
  if (files.length === 0) throw new Error('The page has no table of guarantees.');
  return files;
}

const NAMED = new Set([TUTORIAL, ...guaranteeFiles(readFileSync(RUNTIME_PAGE, 'utf8'))]);

export function isCore(name: string): boolean {
  return (
    NAMED.has(name) ||
    name.includes('compatibility') ||
    (isBasic(name) && HTTP_AND_GATEWAY.test(name))
  );
}
