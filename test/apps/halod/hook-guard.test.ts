/** The guard against placeholders of hidden secrets, and when a token declares it. */

import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import t from 'tap';
import { guardTagOf, placeholderOf } from '#coding-agents/hooks/secret-placeholder.js';
import { CODING_AGENTS } from '#coding-agents/names.js';
import { type Clock, systemClock } from '#runtime/time/clock.js';
import { containing, matches } from '../../fixtures/match.js';
import { DEVICE_ID, enrolledAt, serve } from './fixtures/scripted-server.js';
import { simulatedLaptop } from './fixtures/simulated-laptop.js';

const DENIAL = containing('the placeholder of a hidden secret');

t.test('a call with a placeholder is denied without asking the server', async (t) => {
  let requests = 0;
  const url = await serve(t, (_, response) => {
    requests += 1;
    response.end(JSON.stringify({ decision: 'allow', mode: 'observe', onOutage: 'allow' }));
  });
  const home = t.testdir();
  const halod = enrolledAt(home, url);
  const hook = async (text: string, client = 'claude-code') => {
    const { out, err } = await halod(['hook', client], { input: () => Readable.from([text]) });
    return out + err;
  };
  const event = (tool_name: string, tool_input: unknown) =>
    JSON.stringify({ session_id: 's', cwd: home, tool_name, tool_input });
  const own = placeholderOf('GitHub token', guardTagOf(url));
  const foreign = placeholderOf('GitHub token', guardTagOf('https://other.example.com'));
  t.equal(await hook(event('Write', { file_path: 'a', content: foreign })), '');

  requests = 0;
  for (const text of [
    event('Write', { file_path: 'a', content: `A=${own}` }),
    event('Write', { file_path: 'a', content: 'a'.repeat(2 ** 21) + own }),
    event('Bash', { command: `echo ${own.replace(/[ [\]]/g, '\\$&').toUpperCase()}` }),
    event('apply_patch', `*** Begin Patch\n*** Add File: a\n+${own}\n*** End Patch`),
    event('mcp__vault__put', { values: [{ [own]: 1 }] }),
    `an event of an unknown form, with ${own}`,
  ]) {
    for (const client of CODING_AGENTS) matches(t, await hook(text, client), DENIAL, client);
  }
  t.equal(requests, 0);
});

t.test('a token declares the guard only while its hook is in place', async (t) => {
  const { home, url, halod, requests } = await simulatedLaptop(t, 'ann', 'linux');
  const project = join(home, 'shop');
  mkdirSync(join(project, '.claude'), { recursive: true });
  const declares = async (): Promise<boolean> => {
    await halod('token --agent claude-code --audience halo:gateway', { directory: () => project });
    const asked = requests.findLast((path) => path.includes('agent-credentials'))!;
    return asked.endsWith(`?guard=${guardTagOf(url)}&guard_version=2&guard_version_max=3`);
  };
  t.notOk(await declares(), 'before the setup');
  await halod('setup claude-code');
  t.ok(await declares());
  matches(t, JSON.parse((await halod('status --json')).out).agents, [{ guard: true }]);
  writeFileSync(join(project, '.claude/settings.json'), '{"disableAllHooks": true}');
  t.notOk(await declares(), 'in a project that turns hooks off');
});

t.test('Codex’s token declares no guard while Codex does not trust the hook', async (t) => {
  const { home, halod, requests } = await simulatedLaptop(t, 'ann', 'linux');
  const declares = async (): Promise<boolean> => {
    await halod('token --agent codex --audience halo:gateway', { directory: () => home });
    return requests.findLast((path) => path.includes('agent-credentials'))!.includes('guard=');
  };
  await halod('setup codex');
  t.ok(await declares());
  const file = join(home, '.codex/config.toml');
  writeFileSync(file, readFileSync(file, 'utf8').replaceAll('sha256:', 'sha256:0'));
  t.notOk(await declares());
});

t.test('a project or a command line that turns off the hook ends the guard', async (t) => {
  const { home, halod, requests } = await simulatedLaptop(t, 'ann', 'linux');
  const project = join(home, 'shop');
  for (const folder of ['.git', '.codex', 'lib'])
    mkdirSync(join(project, folder), { recursive: true });
  const declares = async (agent: string, ...words: string[]): Promise<boolean> => {
    const host = { directory: () => join(project, 'lib'), callerWords: () => [agent, ...words] };
    await halod(`token --agent ${agent} --audience halo:gateway`, host);
    return requests.findLast((path) => path.includes('agent-credentials'))!.includes('guard=');
  };
  for (const agent of ['claude-code', 'codex']) await halod(`setup ${agent}`);
  const offFile = join(home, 'off.json');
  writeFileSync(offFile, '{"disableAllHooks": true}');
  writeFileSync(join(home, '.codex/quiet.config.toml'), '[features]\nhooks = false\n');
  for (const [agent, words, expected] of [
    ['claude-code', ['--print', 'Explain --bare'], true],
    ['claude-code', ['--setting-sources', 'user,project', '--settings', '{"model": "a"}'], true],
    ['claude-code', ['--bare'], false],
    ['claude-code', ['--setting-sources=project'], false],
    ['claude-code', ['--settings', '{"disableAllHooks": true}'], false],
    ['claude-code', ['--settings', offFile], false],
    ['codex', ['exec', '--disable', 'apps', '-c', 'features.hooks = true', '-p', 'other'], true],
    ['codex', ['--disable', 'hooks'], false],
    ['codex', ['-cfeatures.hooks=false'], false],
    ['codex', ['--config', 'features={ codex_hooks = false }'], false],
    ['codex', ['--profile', 'quiet'], false],
  ] as const) {
    t.equal(await declares(agent, ...words), expected, words.join(' '));
  }
  writeFileSync(join(project, '.codex/config.toml'), '[features]\nhooks = false\n');
  t.notOk(await declares('codex'), 'in a project that turns hooks off');
  const distrust = `\n[projects.${JSON.stringify(project)}]\ntrust_level = "untrusted"\n`;
  appendFileSync(join(home, '.codex/config.toml'), distrust);
  t.ok(await declares('codex'), 'Codex ignores the settings of an untrusted project');
});

t.test('during an outage, a session without its hook gets no guarded token', async (t) => {
  const url = await serve(t, (_, response) => response.writeHead(503).end());
  const home = t.testdir();
  const halod = enrolledAt(home, url);
  const tokenWith = async (guard?: string) => {
    const claims = JSON.stringify({
      exp: Date.now() / 1_000 + 900,
      halo: { guard, id: DEVICE_ID },
    });
    writeFileSync(
      join(home, '.halod/token-codex'),
      `a.${Buffer.from(claims).toString('base64url')}.c`,
    );
    const args = ['token', '--agent', 'codex', '--audience', 'halo:gateway'];
    return (await halod(args, { clock: hurriedClock() })).exitCode;
  };
  t.strictSame([await tokenWith(), await tokenWith(guardTagOf(url))], [0, 1]);
});

/** Pauses pass immediately, so that the retries end quickly. Longer timers are deadlines. */
function hurriedClock(): Clock {
  let skippedMs = 0;
  return {
    ...systemClock,
    monotonicMs: () => systemClock.monotonicMs() + skippedMs,
    schedule: (run, afterMs) => {
      if (afterMs > 1_500) return systemClock.schedule(run, afterMs);
      skippedMs += 60_000;
      return systemClock.schedule(run, 0);
    },
  };
}
