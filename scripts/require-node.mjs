/**
 * Ends the process unless its Node can build Halos, before a tool fails with a stack trace. This
 * file must run on Node 12.
 */
import { readFileSync } from 'node:fs';

const { engines } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8'));
const majorMin = Number(engines.node.replace('>=', ''));

if (Number.parseInt(process.versions.node, 10) < majorMin) {
  console.error(
    `Halos needs Node.js ${majorMin} or newer, but this is Node.js ${process.versions.node}. ` +
      'Install a current version from https://nodejs.org, and try again.',
  );
  process.exit(1);
}
