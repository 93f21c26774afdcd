import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { replaceSettings } from '#apps/halod/setup/settings.js';
import { trustHooks } from '#coding-agents/codex/hook-trust.js';
import { hookSetting } from '#coding-agents/settings/hook-settings.js';
import { readTable } from '#coding-agents/settings/read-settings.js';
import { systemRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import { matches } from '../../fixtures/match.js';

t.test(
  'without Codex, trust is recorded under the key and hash that it would report',
  async (t) => {
    const directory = t.testdir({ 'config.toml': '[[hooks.PreToolUse]]\nmatcher = "own"\n' });
    const file = join(directory, 'config.toml');
    const setting = hookSetting(file, 'halod hook codex');
    await replaceSettings(join(directory, 'record.json'), [setting], systemRandom);
    matches(t, await trustHooks([setting], { PATH: directory }, systemClock), {
      settings: [
        {
          path: ['hooks', 'state', `${file}:pre_tool_use:1:0`],
          // From `hooks/list` of Codex 0.177.3.
          value: {
            trusted_hash: 'sha256:646874d3db40caa0339809bc3547c913273329f66cd917008cdd6996de45fa6f',
          },
        },
      ],
      warning: /cannot run codex to verify the hook/,
    });
  },
);

t.test('a user’s later hooks stay trusted when setup is repeated or undone', async (t) => {
  for (const steps of [['first'], ['moved'], ['undo'], ['moved', 'undo']]) {
    const directory = t.testdir();
    const file = join(directory, 'config.toml');
    const record = join(directory, 'record.json');
    const setUp = async (program: string) => {
      const setting = hookSetting(file, `${program} hook codex`);
      await replaceSettings(record, [setting], systemRandom);
      const { settings } = await trustHooks([setting], {}, systemClock);
      await replaceSettings(record, [setting, ...settings], systemRandom);
    };
    const key = (group: number, source = file) => `${source}:pre_tool_use:${group}:0`;
    const trust = (name: string, hash: string) =>
      `[hooks.state.${JSON.stringify(name)}]\ntrusted_hash = "${hash}"\n`;
    const elsewhere = key(1, '/project/.codex/config.toml');
    await setUp('first');
    for (const group of [1, 2]) {
      const own = `[[hooks.PreToolUse]]\nmatcher = "own-${group}"\n`;
      appendFileSync(file, own + trust(key(group), `hash-${group}`));
    }
    appendFileSync(file, trust(elsewhere, 'other'));
    for (const step of steps) {
      await (step === 'undo' ? replaceSettings(record, [], systemRandom) : setUp(step));
    }
    const { PreToolUse, state } = (await readTable(file))['hooks'] as any;
    // The parser's tables have no prototype.
    const { [key(2)]: ours, ...others } = structuredClone(state);
    const installed = steps.at(-1) === 'undo' ? [] : [{ hooks: Array }];
    matches(
      t,
      PreToolUse,
      [{ matcher: 'own-1' }, { matcher: 'own-2' }, ...installed],
      steps.join(),
    );
    t.strictSame(others, {
      [key(0)]: { trusted_hash: 'hash-1' },
      [key(1)]: { trusted_hash: 'hash-2' },
      [elsewhere]: { trusted_hash: 'other' },
    });
    t.equal(/^sha256:/.test(ours?.trusted_hash), !steps.includes('undo'));
  }
});
