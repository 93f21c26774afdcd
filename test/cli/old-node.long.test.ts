/** On a real old Node, each program names the version that it needs, and a hook blocks. */
import { readFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import t from 'tap';
import { block } from '#apps/halod/hook/block.js';
import { CODING_AGENTS, type CodingAgent } from '#coding-agents/names.js';
import { oldNodeMessage } from '#runtime/node-version.js';
import {
  CURRENT,
  confinedHalod,
  otherNode,
  scratchRoot,
} from '../apps/halod/fixtures/other-node.js';
import { requireInstalled } from '../fixtures/installed.js';
import { mustRunSync, runSync } from '../fixtures/programs/child.js';
import { programPath } from '../fixtures/programs/new-setup.js';

const NODES = process.env['OLD_NODE_PROGRAMS']?.split(delimiter) ?? [];
const { bin, scripts } = JSON.parse(readFileSync('package.json', 'utf8'));
const ADVICE = 'If it is installed, put it first on the PATH, and run halod setup for your agent.';

/** What a hook does after any other failure. */
function blocked(agent: CodingAgent, text: string) {
  const ended = { code: 0, out: '', err: '' };
  const printer = (name: 'out' | 'err') => (part: string) => {
    ended[name] += part;
  };
  const console = { environment: {}, out: printer('out'), err: printer('err') };
  ended.code = block(agent, { text, forUser: text }, console, process.platform);
  return ended;
}

requireInstalled(t, 'An old Node', NODES.length > 0);
for (const node of NODES) {
  const version = mustRunSync(node, ['-p', 'process.versions.node']).trim();
  const message = oldNodeMessage(version);
  const forHalod = `halod: ${message} ${ADVICE}`;
  const run = (...args: string[]) => {
    const options = { env: { NODE_NO_WARNINGS: '1', PATH: '/nowhere' } };
    return runSync(node, args, options);
  };

  t.test(`on Node ${version}, each program fails with the version that it needs`, async (t) => {
    for (const name of Object.keys(bin).filter((one) => one !== 'halod')) {
      const expected = { code: 1, out: '', err: `${name}: ${message}\n` };
      t.strictSame(run(programPath(name), '--help'), expected, name);
    }
  });

  t.test(`on Node ${version}, npm ci fails with the version that it needs`, async (t) => {
    const env = { NODE_NO_WARNINGS: '1', PATH: dirname(node) };
    const { code, err } = runSync('/bin/sh', ['-c', scripts.prepare], {
      env,
    });
    t.strictSame({ code, err }, { code: 1, err: `${message}\n` });
  });

  t.test(`on Node ${version}, a downloaded hook blocks its call`, async (t) => {
    const root = scratchRoot(t);
    const downloaded = confinedHalod(join(root, 'halod.cjs'), root);
    for (const agent of CODING_AGENTS) {
      t.strictSame(run(downloaded, 'hook', agent), blocked(agent, forHalod), agent);
    }
    const reordered = run(downloaded, 'hook', '--wait', '1s', 'copilot');
    t.strictSame(reordered, blocked('copilot', forHalod), 'with options first');
    t.equal(run(downloaded, 'hook', 'misspelled').code, 2);
  });

  t.test(`on Node ${version}, halod runs again on a supported Node`, async (t) => {
    const root = scratchRoot(t);
    // In the package, the program is an ES module.
    const programs = ['halod.cjs', 'halod.mjs'].map((one) => confinedHalod(join(root, one), root));
    const failed = { code: 1, out: '', err: `${forHalod}\n` };
    for (const program of programs) t.strictSame(run(program, '--help'), failed, program);
    otherNode(join(root, 'usr/local/lib/halod/node'), CURRENT);
    for (const program of programs) t.match(run(program, '--help').out, /^Usage: halod/, program);
  });
}
