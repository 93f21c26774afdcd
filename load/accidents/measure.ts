/**
 * Counts the commands that the starter policy stops, compared with `cc-safety-net`. Commands are
 * only evaluated, never run. Each input is a JSON Lines file of `Sample`s.
 *
 * Usage: node dist/load/accidents/measure.js [--peer API_FILE] [--worst-case] [--list] FILE...
 */

import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { starterFiles } from '#apps/halo/init/policy-files.js';
import { UnusableCall } from '#coding-agents/hooks/actions.js';
import { isWindowsPath } from '#coding-agents/hooks/paths.js';
import { isWithin } from '#coding-agents/hooks/places.js';
import { localRequest, resultOf, strictest } from '#coding-agents/hooks/requests.js';
import { localCall } from '#coding-agents/hooks/tool-calls.js';
import { acceptPolicy } from '#policy/policy.js';
import { reported } from '#policy/verdict.js';
import type { Sample } from './collect.js';
import { DEFAULT_DIRECTORY, directoriesOf, Machine } from './machine.js';

interface Peer {
  checkCommand(input: { command: string; cwd: string }): { kind: string; ruleId?: string };
}

/** Returns the rule that stops the command, or a file tool's write of the path `replaced`. */
type Guard = (sample: Sample, replaced?: string) => Promise<string | undefined>;

type Results = (string | undefined)[];

const { values: options, positionals: paths } = parseArgs({
  options: {
    peer: { type: 'string' },
    'worst-case': { type: 'boolean' },
    list: { type: 'boolean' },
  },
  allowPositionals: true,
});

/** A sample without a session is a report of damage, whose files did hold work. */
function halos(): Guard {
  const { policy, issues } = acceptPolicy(starterFiles().map(([name, text]) => ({ name, text })));
  if (policy === undefined) throw new Error(JSON.stringify(issues));
  const machines = new Map<string | undefined, Machine>();
  return async (sample, replaced) => {
    const { command, session } = sample;
    const { cwd, start } = directoriesOf(sample);
    const machine = machines.get(session) ?? new Machine(!session || !!options['worst-case']);
    if (session) machines.set(session, machine);
    try {
      const workspace = machine.workspaceOf(sample);
      const { actions } =
        replaced === undefined
          ? await localCall('claude-code', 'Bash', { command }, workspace)
          : await localCall(
              'claude-code',
              'Write',
              { file_path: replaced, content: '' },
              workspace,
            );
      machine.apply(actions);
      const outcomes = actions.map((action) => {
        const request = localRequest({ type: 'Agent', id: 'claude-code' }, action, cwd, start);
        const verdict = policy.decide(request, { type: 'device', id: 'measure' });
        return { result: resultOf(verdict, true), rule: reported(verdict).reasons.at(-1) };
      });
      const { result, rule } = strictest(outcomes);
      return result === 'allow' ? undefined : rule;
    } catch (error) {
      if (error instanceof UnusableCall) return 'beyond a limit';
      throw error;
    }
  };
}

/** The peer needs a real directory, and is lenient in a temporary one. Paths are moved there. */
async function peer(apiFile: string): Promise<Guard> {
  const api = (await import(pathToFileURL(resolve(apiFile)).href)) as Peer;
  const home = mkdtempSync(join(homedir(), 'halos-peer-'));
  process.once('exit', () => rmSync(home, { recursive: true }));
  process.env['HOME'] = home;
  const project = join(home, 'project');
  return async ({ command, cwd = DEFAULT_DIRECTORY, start = cwd }, replaced) => {
    if (replaced !== undefined) return undefined;
    const directory = isWithin(cwd, start) ? join(project, cwd.slice(start.length)) : project;
    mkdirSync(directory, { recursive: true });
    const { kind, ruleId } = api.checkCommand({
      command: command.replaceAll(start, project),
      cwd: directory,
    });
    return kind === 'allow' ? undefined : (ruleId ?? kind);
  };
}

async function report(name: string, guard: Guard, path: string): Promise<void> {
  const shell: Results = [];
  const windows: Results = [];
  const writes: Results = [];
  const list = (rule: string | undefined, subject: string): void => {
    if (options.list) process.stdout.write(`${rule ?? '-'}\t${JSON.stringify(subject)}\n`);
  };
  for (const line of readFileSync(path, 'utf8').split('\n').filter(Boolean)) {
    const sample = JSON.parse(line) as Sample;
    const { written = [], replaced = [] } = sample;
    // Only a write that replaces a file can lose work. The others count as allowed.
    for (const file of replaced) {
      writes.push(await guard(sample, file));
      list(writes.at(-1), `Write ${file}`);
    }
    writes.push(...written.slice(replaced.length).map(() => undefined));
    const rule = await guard(sample);
    list(rule, sample.command);
    shell.push(rule);
    if (isWindowsPath(sample.cwd ?? '')) windows.push(rule);
  }
  printShare(`${name}, ${basename(path)}, shell calls`, shell);
  printShare('Of those, on Windows', windows);
  printShare('Writes and edits of file tools', writes);
}

function printShare(title: string, results: Results): void {
  if (results.length === 0) return;
  const stopped = results.filter((rule) => rule !== undefined);
  const byRule = new Map<string, number>();
  for (const rule of stopped) byRule.set(rule, (byRule.get(rule) ?? 0) + 1);
  const percent = ((100 * stopped.length) / results.length).toFixed(2);
  const rules = [...byRule].sort((a, b) => b[1] - a[1]).map(([rule, n]) => `  ${n} ${rule}\n`);
  const total = `${title}: ${stopped.length} of ${results.length} stopped (${percent}%)`;
  process.stdout.write(`${total}\n${rules.join('')}`);
}

const guard = options.peer === undefined ? halos() : await peer(options.peer);
for (const path of paths) await report(options.peer === undefined ? 'Halos' : 'Peer', guard, path);
