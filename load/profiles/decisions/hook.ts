/** The time of `halod hook` for a shell command, compared with an empty Node and one decision. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { policyFiles } from '#apps/halo/init/policy-files.js';
import { writeFiles } from '#test/fixtures/hooks/starter.js';
import { HaloServer, newInstallation } from '#test/fixtures/programs/halo-server.js';
import { exitOf, spawnTracked } from '../../harness/child-processes.js';
import type { LoadOptions } from '../../harness/options.js';
import type { RunContext } from '../../harness/run-context.js';
import { type LoadReport, reportOf, verdict } from '../../report/report.js';
import { median } from '../../report/statistics.js';

const OF_BASELINE_MAX = 2;

export async function runHook(options: LoadOptions, context: RunContext): Promise<LoadReport> {
  const { directory } = context;
  const files = policyFiles('ann', 'http://127.0.0.1').map(([path, text]) => [
    path.replace('policy/', ''),
    text.replace('mode: observe', 'mode: enforce'),
  ]);
  const policy = ['--policy-dir', writeFiles(join(directory, 'policy'), Object.fromEntries(files))];
  const server = await HaloServer.start(
    newInstallation(),
    ['--data-dir', join(directory, 'data')],
    policy,
  );
  context.onEnd(async () => void (await server.stop()));
  // Uses the downloaded program, as a device does.
  const program = join(directory, 'halod.js');
  writeFileSync(program, (await server.call('GET', '/api/v1/halod')).text);
  const { token } = (await server.admin('POST', '/api/v1/enrollment-tokens', { user: 'ann' })).json;
  await node([program, 'enroll', '--url', server.url], token, directory);
  const empty = join(directory, 'empty.cjs');
  writeFileSync(empty, '');

  const times: Record<'hook' | 'empty' | 'decision', number[]> = {
    hook: [],
    empty: [],
    decision: [],
  };
  const timed = async (name: keyof typeof times, work: () => Promise<unknown>): Promise<void> => {
    const startMs = performance.now();
    await work();
    times[name].push(performance.now() - startMs);
  };
  context.progress(`running hooks for ${options.durationSeconds} s`);
  // Alternates the three, so that background load affects them equally. No command repeats, so no
  // decision is cached.
  for (
    let n = 0, endMs = performance.now() + options.durationSeconds * 1000;
    n === 0 || performance.now() < endMs;
    n += 1
  ) {
    const command = `git diff src/file-${n}.ts | head -n ${n} && npm test -- case-${n} > test.log`;
    const event = {
      session_id: 'load',
      cwd: directory,
      tool_name: 'Bash',
      tool_input: { command },
    };
    await timed('hook', () =>
      node([program, 'hook', 'claude-code'], JSON.stringify(event), directory),
    );
    await timed('empty', () => node([empty], '', directory));
    await timed('decision', () => decide(server, command));
  }
  const hookMs = median(times.hook);
  const emptyMs = median(times.empty);
  const decisionMs = median(times.decision);
  const ofBaseline = hookMs / (emptyMs + decisionMs);
  return reportOf(options, context, undefined, {
    facts: { hookMs, emptyMs, decisionMs, ofBaseline },
    verdicts: [
      verdict('hook / (empty Node + decision)', ofBaseline, ['at most', OF_BASELINE_MAX, ' times']),
    ],
  });
}

/** Throws unless the program succeeds. A hook that prints a decision has not allowed its call. */
async function node(args: string[], input: string, HOME: string): Promise<void> {
  const child = spawnTracked(process.execPath, args, { env: { HOME } });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream?.on('data', (chunk) => {
      output += chunk;
    });
  }
  child.stdin?.end(input);
  const exitCode = await exitOf(child);
  if (exitCode !== 0 || output.includes('hookSpecificOutput')) throw new Error(output);
}

async function decide(server: HaloServer, command: string): Promise<void> {
  const { json, text } = await server.admin('POST', '/api/v1/decisions', {
    principal: { type: 'Agent', id: 'claude-code' },
    action: 'shell:run',
    resource: { type: 'Program', id: 'git' },
    context: { command, args: ['diff'], computed: false, directory: '/' },
  });
  if (json.decision !== 'allow') throw new Error(text);
}
