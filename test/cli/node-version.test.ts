/** Which versions of Node the programs accept. `old-node.long.test.ts` runs them on old ones. */
import { readFileSync } from 'node:fs';
import { runInNewContext } from 'node:vm';
import t from 'tap';
import { prepareBlocks } from '#apps/halod/hook/prepared-blocks.js';
import { IS_SUPPORTED_NODE, oldNodeMessage } from '#runtime/node-version.js';
import { containing, matches } from '../fixtures/match.js';

const { engines } = JSON.parse(readFileSync('package.json', 'utf8'));

t.test('programs and launchers accept the versions of the package’s engines', async (t) => {
  const oldest = Number.parseInt(engines.node.replace('>=', ''), 10);
  const isLaunched = (node: string) =>
    runInNewContext(IS_SUPPORTED_NODE, { process: { versions: { node } } });
  for (const version of [`${oldest}.0.0`, `${oldest + 1}.0.0-nightly`, '100.0.0']) {
    t.equal(oldNodeMessage(version), undefined, version);
    t.equal(isLaunched(version), true, version);
  }
  for (const version of ['8.17.0', '12.22.9', '20.19.0', `${oldest - 1}.99.0`]) {
    const message = `Halos needs Node.js ${oldest} or newer, but this is Node.js ${version}.`;
    matches(t, oldNodeMessage(version), containing(message));
    t.equal(isLaunched(version), false, version);
  }
});

t.test('on Windows, the block for an old Node is a denial in valid JSON', async (t) => {
  const { placeholder, onWindows } = prepareBlocks();
  const message = oldNodeMessage('18.19.1')!;
  for (const [agent, { stdout }] of Object.entries(onWindows)) {
    const printed = JSON.stringify(JSON.parse(stdout.replace(placeholder, message)));
    matches(t, printed, containing(`"deny","permissionDecisionReason":"${message}"`), agent);
  }
});
