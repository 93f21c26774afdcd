/**
 * What `block` prints and returns for each coding agent, as data. The build puts it into the start
 * of `halod`, which must block a tool call on a Node that is too old to load the hook's code.
 */
import { CODING_AGENTS } from '#coding-agents/names.js';
import { block } from './block.js';

/** Stands for the reason in both outputs. The real one must need no escaping in JSON. */
const PLACEHOLDER = '<reason>';

export interface PreparedBlock {
  readonly stdout: string;
  readonly stderr: string;
  readonly exitCode: number;
}

export interface PreparedBlocks {
  readonly placeholder: string;
  /** By the agent's name. */
  readonly onWindows: Readonly<Record<string, PreparedBlock>>;
  readonly elsewhere: Readonly<Record<string, PreparedBlock>>;
}

export function prepareBlocks(): PreparedBlocks {
  return { placeholder: PLACEHOLDER, onWindows: blocksOn('win32'), elsewhere: blocksOn('linux') };
}

function blocksOn(platform: NodeJS.Platform): Record<string, PreparedBlock> {
  const reason = { text: PLACEHOLDER, forUser: PLACEHOLDER };
  const entries = CODING_AGENTS.map((agent) => {
    const out: string[] = [];
    const err: string[] = [];
    const console = { environment: {}, out: out.push.bind(out), err: err.push.bind(err) };
    const exitCode = block(agent, reason, console, platform);
    return [agent, { stdout: out.join(''), stderr: err.join(''), exitCode }];
  });
  return Object.fromEntries(entries);
}
