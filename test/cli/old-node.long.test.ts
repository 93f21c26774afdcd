/** On a real old Node, each program names the version that it needs, and a hook blocks. */
import { execFileSync, spawnSync } from 'node:child_process';
import { copyFileSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import t from 'tap';
import { block } from '#apps/halod/hook/block.js';
import { CODING_AGENTS, type CodingAgent } from '#coding-agents/names.js';
import { oldNodeMessage } from '#runtime/node-version.js';
import { requireInstalled } from '../fixtures/installed.js';
import { programPath } from '../fixtures/programs/new-setup.js';

const NODES = process.env['OLD_NODE_PROGRAMS']?.split(delimiter) ?? [];
const { bin } = JSON.parse(readFileSync('package.json', 'utf8'));

/** What a hook does after any other failure. */
function blocked(agent: CodingAgent, text: string) {
  const ended = { status: 0, stdout: '', stderr: '' };
  const printer = (name: 'stdout' | 'stderr') => (part: string) => {
    ended[name] += part;
  };
  const console = { environment: {}, out: printer('stdout'), err: printer('stderr') };
  ended.status = block(agent, { text, forUser: text }, console, process.platform);
  return ended;
}

requireInstalled(t, 'An old Node', NODES.length > 0);
for (const node of NODES) {
  const version = execFileSync(node, ['-p', 'process.versions.node'], { encoding: 'utf8' }).trim();
  const message = oldNodeMessage(version);
  const run = (...args: string[]) => {
    const options = { env: { NODE_NO_WARNINGS: '1' }, encoding: 'utf8' } as const;
    const { status, stdout, stderr } = spawnSync(node, args, options);
    return { status, stdout, stderr };
  };

  t.test(`on Node ${version}, each program fails with the version that it needs`, async (t) => {
    for (const name of Object.keys(bin)) {
      const expected = { status: 1, stdout: '', stderr: `${name}: ${message}\n` };
      t.strictSame(run(programPath(name), '--help'), expected, name);
    }
  });

  t.test(`on Node ${version}, a downloaded hook blocks its call`, async (t) => {
    const downloaded = join(t.testdir(), 'halod.cjs');
    copyFileSync(programPath('halod'), downloaded);
    for (const agent of CODING_AGENTS) {
      t.strictSame(run(downloaded, 'hook', agent), blocked(agent, `halod: ${message}`), agent);
    }
    const reordered = run(downloaded, 'hook', '--wait', '1s', 'copilot');
    t.strictSame(reordered, blocked('copilot', `halod: ${message}`), 'with options first');
    t.equal(run(downloaded, 'hook', 'misspelled').status, 2);
  });
}
