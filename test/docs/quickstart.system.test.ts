/** Runs the commands of the quickstart and of the exercises, and compares their output. */
import { chmodSync, existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t, { type Test } from 'tap';
import { requirePrograms } from '../fixtures/installed.js';
import { containing, matches } from '../fixtures/match.js';
import { type Child, mustRun, run, start, succeeds } from '../fixtures/programs/child.js';
import { until } from '../fixtures/replicas/toy-actor.js';
import { CHECKOUT_PATH } from './checkout-path.js';
import { runAcrossReload } from './token-reload.js';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const COMPILED = fileURLToPath(new URL('../..', import.meta.url));
const PAGES = ['getting-started/quickstart', 'integrations/exercises']
  .map((page) => readFileSync(join(ROOT, `docs/${page}.md`), 'utf8'))
  .join('\n');
/** A cold start of a database and two replicas on a busy machine. */
const READY_WITHIN_MS = 120_000;

const has = (program: string): boolean => succeeds('sh', ['-c', `command -v ${program}`]);
const unless = (...programs: string[]): { skip?: string } => {
  const missing = programs.filter((program) => !has(program));
  if (missing.length === 0 || process.env['CI'] === 'true') return {};
  return { skip: `${missing.join(' and ')}: missing` };
};

/** The fenced blocks under a heading: commands and their expected output. */
function blocksOf(heading: string): { commands: string[]; printed: string[] } {
  const from = PAGES.split(`\n## ${heading}\n`)[1] ?? '';
  const section = from.split('\n## ')[0] ?? '';
  const blocks = [...section.matchAll(/^```(\w*)\n([\s\S]*?)^```$/gm)];
  const of = (language: string): string[] =>
    blocks.filter(([, name]) => name === language).map(([, , text = '']) => text);
  return { commands: of('sh'), printed: of('') };
}

/** Replaces values that vary between runs with placeholders. */
function normalized(text: string): string {
  return text
    .replaceAll('\r', '')
    .replaceAll(/\b(dev|gw|ev)_[0-9a-f-]{36}/g, '$1_ID')
    .replaceAll(/\d{4}-\d\d-\d\d[T ]\d\d:\d\d(:[\d.]+Z)?/g, 'TIME')
    .replaceAll(/\breq_[0-9a-f]{24}/g, 'REQUEST')
    .replaceAll(/(Date: ).*/g, '$1TIME')
    .replaceAll(/\b[0-9a-f]{12}-[0-9a-z]+\b/g, 'REQUEST')
    .replaceAll(/http:\/\/127\.0\.0\.1:\d+/g, 'URL')
    .trim();
}

/** An environment with the checkout's programs on the `PATH`. */
function withPrograms(): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(([name]) => !name.startsWith('HALO_'));
  return { ...Object.fromEntries(kept), PATH: CHECKOUT_PATH };
}

/** Starts a program and waits until it prints the given text. */
async function startUntil(t: Test, args: string[], cwd: string, ready: RegExp): Promise<Child> {
  const [program = '', ...rest] = args;
  const child = start(t, program, rest, {
    cwd,
    env: withPrograms(),
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  await child.printed(ready, READY_WITHIN_MS);
  return child;
}

t.test(
  'the documented policy is accepted, decides, and its audit log verifies',
  unless('openssl'),
  async (t) => {
    const cwd = t.testdir({});
    const env = withPrograms();
    const { commands, printed } = blocksOf('Authorize an agent action');
    const [policy = '', calling = '', approving = '', proving = ''] = commands;
    const checked = await mustRun('sh', ['-ec', policy], { cwd, env });
    t.equal(checked, printed[0], 'the documented digest matches the policy');
    const program = join(COMPILED, 'src/cli/halo-server.js');
    const listen = ['--listen', '127.0.0.1:0'];
    const args = ['node', program, 'serve', '--dev', ...listen, '--policy-dir', 'policy'];
    const server = await startUntil(t, args, cwd, /Stop with Ctrl-C/);
    const url = /address: +(\S+)/.exec(server.output)?.[1] ?? '';
    const ran = await mustRun('sh', ['-ec', calling], { cwd, env: { ...env, HALO_URL: url } });
    t.equal(normalized(ran), normalized(printed[1] ?? ''));
    const ref = ran.match(/\bev_\S+/g)?.at(-1) ?? '';
    const approved = await runAcrossReload(
      approving.replace(/REF=\S+/, `REF=${ref}`),
      { cwd, env: { ...env, HALO_URL: url } },
      () => server.output,
    );
    t.equal(normalized(approved), normalized(printed[2] ?? ''));
    const proved = await mustRun('sh', ['-ec', proving], { cwd, env: { ...env, HALO_URL: url } });
    t.match(proved, /decision\.made[\s\S]*verified\nrecords +\d+[\s\S]*\npinned +yes\n$/);
    t.equal(await server.stop(), 0);
  },
);

t.test(
  'the device walkthrough and the CLI commands print what the exercises show',
  unless('curl'),
  async (t) => {
    const cwd = t.testdir({});
    const program = join(COMPILED, 'src/cli/halo-server.js');
    const args = ['node', program, 'serve', '--dev', '--listen', '127.0.0.1:0'];
    const server = await startUntil(t, args, cwd, /Stop with Ctrl-C/);
    const url = /address: +(\S+)/.exec(server.output)?.[1] ?? '';
    const { commands, printed } = blocksOf('Enroll and revoke a device');
    t.match(commands[0], /^HALO=http:\/\/127\.0\.0\.1:8080$/m);
    const script = commands.join('').replace('http://127.0.0.1:8080', url);
    const env = { ...withPrograms(), HALO_URL: url, TMPDIR: cwd };
    const { code, out, err } = await run('sh', ['-c', script], { cwd, env });
    t.equal(code, 0);
    t.match(
      err,
      /^halo: warning: unknown user ann.*\nhalod: reported, posture not required\..*\n$/,
    );
    t.equal(normalized(out), normalized(printed.join('')));
    const [lines = ''] = blocksOf('Use the CLI').commands;
    const ran = await run('sh', ['-ec', lines], { cwd, env });
    t.equal(ran.code, 0);
    t.equal(ran.err, '');
    t.match(
      ran.out,
      /^ready +yes\nreplica [\s\S]*\nID +USER [\s\S]*revoked\ntoken +halo_enroll_\w+\nexpires/,
    );
    for (const line of ran.out.split('\n').slice(0, 12)) t.ok(line.length <= 120, line);
    t.equal(await server.stop(), 0);
  },
);

t.test('the first commands of the exercises print what they show', async (t) => {
  if (!requirePrograms(t, 'script')) return;
  const cwd = t.testdir({});
  const program = join(COMPILED, 'src/cli/halo-server.js');
  const args = ['node', program, 'serve', '--dev', '--listen', '127.0.0.1:0'];
  const server = await startUntil(t, args, cwd, /Stop with Ctrl-C/);
  const env = { ...withPrograms(), HALO_URL: /address: +(\S+)/.exec(server.output)?.[1] ?? '' };
  const { commands, printed } = blocksOf('Run your own server');
  const [starting, killing = ''] = commands;
  t.equal(starting, 'npm start\n');
  const onTerminal = (lines: string): Promise<string> =>
    mustRun('script', ['-qec', `stty cols 80; ${lines}`, '/dev/null'], { cwd, env });
  t.equal(normalized(await onTerminal(killing)), normalized(printed.join('')));
  const tail = await onTerminal(
    'until halo audit tail | grep -q lifted; do sleep 0.2; done; halo audit tail',
  );
  t.match(tail, /Admin token admin killed agent runaway\.\s+Reason: spends too much/);
  t.notMatch(tail, /[{}]/);
  t.match(await onTerminal('halo lift agent runaway'), /^Nothing was lifted: agent runaway /);
  t.match(await onTerminal('halo lift agent runaway | cat'), /^version {2}2/m, 'a pipe');
  t.equal(await server.stop(), 0);
});

t.test(
  'in the demo, an agent calls a model, is charged and is killed',
  unless('curl'),
  async (t) => {
    const args = [
      'node',
      join(COMPILED, 'src/cli/halo-server.js'),
      'demo',
      '--listen',
      '127.0.0.1:0',
    ];
    const demo = await startUntil(t, args, t.testdir({}), /Stop with Ctrl-C/);
    const { commands: all, printed } = blocksOf('Try the demo');
    const [starting, ...commands] = all;
    t.equal(starting, 'npm ci && npm run demo\n');
    const charged =
      "until halo budget explain agent-spend | grep -q '^my-agent '; do sleep 1; done";
    const script = [/source '.*'/.exec(demo.output)?.[0], ...commands, charged].join('\n');
    const { code, out, err } = await run('bash', ['-ec', script], {
      // The demo's file alone must put the programs on the PATH.
      env: { ...withPrograms(), PATH: process.env['PATH'] },
      timeout: 120e3,
    });
    t.equal(code, 0);
    t.equal(err, '');
    t.match(out, /^\{.*This reply comes from a mock provider/);
    t.equal(normalized(out.slice(out.lastIndexOf('{"error"'))), normalized(printed[0]!));
    t.equal(await demo.stop(), 0);
  },
);

t.test('a kill on one replica of dev:cluster reaches the other, as documented', async (t) => {
  const args = ['node', join(COMPILED, 'load/dev-cluster.js')];
  const cluster = await startUntil(t, args, t.testdir({}), /Press Ctrl-C to stop everything\./);
  const files = /\S+halos-dev-cluster-\w+/.exec(cluster.output)?.[0] ?? '';
  const { commands, printed } = blocksOf('Propagate a kill across replicas');
  const places = /^ *ONE=.*$/m.exec(cluster.output)?.[0] ?? '';
  const [, watching = '', killing = ''] = commands.map((command) => `${places}\n${command}`);
  const [announced = '', killed = '', watchOutput = ''] = printed;
  matches(t, normalized(cluster.output), containing(normalized(announced)));
  const exec = watching.replace(/^halo/m, 'exec halo');
  const watch = await startUntil(t, ['sh', '-ec', exec], t.testdir({}), /current as of/);
  const { code, out, err } = await run('sh', ['-ec', killing], { env: withPrograms() });
  t.equal(code, 0);
  t.equal(err, '');
  t.equal(normalized(out), normalized(killed));
  const events = (text: string): string[] =>
    normalized(text)
      .split('\n')
      .filter((line) => /connected|full list|kill|lift/.test(line));
  await until(() => watch.output.includes('lift agent'), READY_WITHIN_MS);
  t.strictSame(events(watch.output), events(watchOutput));
  await watch.stop();
  // Under npm, one Ctrl-C delivers several signals.
  const again = setInterval(() => cluster.signal('SIGINT'), 1);
  const ended = await cluster.ended();
  clearInterval(again);
  t.not(ended.code, null, 'it exited normally');
  t.notOk(existsSync(files), 'the files are removed');
});

t.test('npx in a checkout runs its commands as they are, and does not build first', async (t) => {
  const { scripts } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  // npm links the checkout at the first `npm exec`, and runs this script: a build would take half a
  // minute, replace files of a running server, and two at once would break each other.
  const prepare = async (command: string): Promise<string> => {
    const cwd = t.testdir({ npm: '#!/bin/sh\necho built\n', node: '#!/bin/sh\n' });
    for (const name of ['npm', 'node']) chmodSync(join(cwd, name), 0o755);
    const env = { PATH: `${cwd}:${process.env['PATH']}`, npm_command: command };
    return mustRun('sh', ['-c', scripts.prepare], { cwd, env });
  };
  t.equal(await prepare('exec'), '');
  t.equal(await prepare('ci'), 'built\n');
  t.equal(await prepare('install'), 'built\n');
});

t.test('a build leaves the programs executable, because npx sets that only once', async (t) => {
  const { bin } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  for (const program of Object.values<string>(bin))
    t.ok(statSync(join(ROOT, program)).mode & 0o111, program);
});
