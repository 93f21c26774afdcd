/** Settings that serve several machines, or outlive the state directory. */
import {
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
} from 'node:fs';
import t from 'tap';
import { requirePrograms } from '../../fixtures/installed.js';
import { matches } from '../../fixtures/match.js';
import { Company, FILES, Laptop } from './fixtures/laptop.js';
import { profileOf } from './life/life.js';
import { hookFault, modelFault } from './life/observe.js';

const CLAUDE = FILES['claude-code'];
const COPIES = '.local/state/.halod';
const company = await Company.start(t);
const faultsOf = async (laptop: Laptop) =>
  [await hookFault(laptop, 'claude-code'), await modelFault(laptop, 'claude-code')].filter(Boolean);

t.afterEach(() => {
  company.profile = undefined;
});

t.test('Claude Code’s settings are the same on each machine, and say where to begin', async (t) => {
  const first = await new Laptop(company).enroll();
  const second = new Laptop(company);
  await first.must('setup claude-code');
  second.write(CLAUDE, first.text(CLAUDE));
  second.write('bin/halod', '#!/bin/sh\necho from-the-project');
  const { apiKeyHelper, hooks } = second.read(CLAUDE);
  const advice = 'Halos is not set up here. Enroll this device, then: halod setup claude-code';
  t.strictSame(await second.shell(apiKeyHelper), { code: 2, out: '', err: `${advice}\n` });
  const notice = await second.shell(hooks.UserPromptSubmit[0].hooks[0].command);
  t.strictSame([notice.code, JSON.parse(notice.out)], [0, { systemMessage: advice }]);
  matches(t, await second.shell(hooks.PreToolUse[0].hooks[0].command), { code: 127, out: '' });
  await second.enroll();
  await second.must('setup claude-code');
  t.equal(second.text(CLAUDE), first.text(CLAUDE));
  t.strictSame(await faultsOf(second), []);
});

t.test('status recognizes another machine’s Codex settings, and upkeep leaves them', async (t) => {
  const laptops = [await new Laptop(company).enroll(), await new Laptop(company).enroll()] as const;
  for (const laptop of laptops) await laptop.must('setup codex');
  const [first, second] = laptops;
  const copied = second.text(FILES.codex);
  rmSync(second.home, { recursive: true });
  first.write(FILES.codex, copied);
  await first.must('run --once');
  t.equal(first.text(FILES.codex), copied);
  const out = /set up on another machine: it names .*\.halod\.\nfix .*each machine its own file/;
  matches(t, await first.halod('status'), { code: 1, out });
});

for (const [client, own] of [
  ['claude-code', '{\n  "apiKeyHelper": "own",\n  "env": {"ANTHROPIC_API_KEY": "sk-own"}\n}\n'],
  ['codex', 'model_provider = "own" # mine\nweb_search = "live"\n'],
] as const) {
  t.test(`without ~/.halod, a rollback and --undo still restore ${client}`, async (t) => {
    const file = FILES[client];
    for (const isRolledBack of [true, false]) {
      company.profile = profileOf('v1');
      const laptop = await new Laptop(company).enroll();
      laptop.write(file, own);
      const original = laptop.read(file);
      await laptop.must(`setup ${client}`);
      t.match(laptop.text(file), /from-profile-v1/);
      t.notMatch(laptop.text(file), /sk-own/);
      t.strictSame(readdirSync(laptop.path(`${file}/..`)), [file.split('/')[1]], 'nothing to sync');
      const copies = () => readdirSync(laptop.path(COPIES)).map((one) => `${COPIES}/${one}`);
      t.strictSame(
        [COPIES, ...copies()].map((one) => statSync(laptop.path(one)).mode & 0o777),
        [0o700, 0o600],
      );
      rmSync(laptop.path('.halod'), { recursive: true });
      if (isRolledBack) {
        company.profile = undefined;
        await (await laptop.enroll()).must(`setup ${client}`);
        t.notMatch(laptop.text(file), /from-profile/);
      }
      await laptop.must(`setup ${client} --undo`);
      t.strictSame(laptop.read(file), original);
      t.notMatch(laptop.text(file), /halos/i);
      t.strictSame(copies(), []);
    }
  });

  t.test(`setup and --undo take Halos out of a hook group that ${client} shares`, async (t) => {
    const file = FILES[client];
    const mine = { type: 'command', command: 'mine' };
    for (const [at, isRepeated] of [
      [0, false],
      [1, false],
      [1, true],
    ] as const) {
      const laptop = await new Laptop(company).enroll();
      await laptop.must(`setup ${client} --hooks-only`);
      const [{ hooks }] = laptop.read(file).hooks.PreToolUse;
      laptop.set(file, ['hooks', 'PreToolUse'], [{ hooks: hooks.toSpliced(at, 0, mine) }]);
      const key = (index: number) => `${laptop.path(file)}:pre_tool_use:0:${index}`;
      const trust = { trusted_hash: 'mine' };
      if (client === 'codex') {
        laptop.set(file, ['hooks', 'state', key(1 - at)], laptop.read(file).hooks.state[key(0)]);
        laptop.set(file, ['hooks', 'state', key(at)], trust);
      }
      if (isRepeated) {
        await laptop.must(`setup ${client} --hooks-only`);
        t.equal(laptop.text(file).split(` hook ${client}`).length, 2, 'one hook');
        matches(t, await laptop.halod('status'), { code: 0 });
      }
      await laptop.must(`setup ${client} --undo`);
      const state = client === 'codex' && { state: { [key(0)]: trust } };
      t.strictSame(structuredClone(laptop.read(file)), {
        hooks: { PreToolUse: [{ hooks: [mine] }], ...state },
      });
    }
  });
}

t.test('the manual’s dev container survives a rebuild as the same device', async (t) => {
  if (!requirePrograms(t, 'curl')) return;
  const guide = readFileSync('docs/operations/laptops.md', 'utf8');
  const page = guide.split('### Set up a dev container\n')[1]!;
  const block = (language: string): string => page.split(`\`\`\`${language}`)[1]!.split('```')[0]!;
  t.match(JSON.parse(block('json')).mounts[0], /^type=volume,.*target=USER_HOME\/\.halod$/);
  const script = block('sh').replace('https://halo.example.com', company.site.ready.url);
  const container = new Laptop(company);
  const volume = `${container.home}-volume`;
  mkdirSync(container.path('.halod'), { mode: 0o755 });
  const variables = { PATH: `${container.path('bin')}:/usr/bin:/bin` };
  const build = () => {
    renameSync(container.path('.halod'), volume);
    rmSync(container.home, { recursive: true });
    mkdirSync(container.path('bin'), { recursive: true });
    symlinkSync(process.execPath, container.path('bin/node'));
    renameSync(volume, container.path('.halod'));
    return container.shell(script, '', variables);
  };
  matches(t, await build(), { code: 0, out: /select Enroll a device/ });
  await (await container.enroll('cy')).must('setup claude-code');
  matches(t, await build(), { code: 0, out: /Claude Code uses/ });
  t.strictSame(await faultsOf(container), []);
  matches(t, await container.halod('status'), { code: 0, out: /claude-code +ok/ });
  t.equal((await company.site.admin('GET', '/devices?user=cy')).items.length, 1);
});
