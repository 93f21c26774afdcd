import { readFileSync } from 'node:fs';
import t from 'tap';
import { parseFrame } from '#client/kill-list/frames.js';
import { KillListCopy } from '#client/kill-list/kill-list-copy.js';
import { type ModelName, parseModelName } from '#policy/names/aliases.js';
import { snapshot } from '../fixtures/mocks/kill-list.js';
import { targetOf, VECTORS } from './fixtures/kill-list-vectors.js';

const NOW = { monotonicMs: 0, wallMs: Date.now() };

function replay(frames: readonly object[]): { copy: KillListCopy; reconnects: boolean } {
  const copy = new KillListCopy();
  const reconnects = frames.some((sent) => {
    const frame = parseFrame(JSON.stringify(sent));
    return frame === undefined || copy.applyFrame(frame, NOW) === 'gap';
  });
  return { copy, reconnects };
}

t.test('the SDK applies frames as the published vectors specify', async (t) => {
  for (const { name, frames, ...expected } of VECTORS.streams) {
    const { copy, reconnects } = replay(frames);
    const killed = copy.entries(0, NOW.wallMs).map(({ kind, id }) => `${kind}/${id}`);
    t.strictSame({ reconnects, since: copy.since, killed: killed.sort() }, expected, name);
  }
});

t.test('the SDK matches names as the published vectors specify', async (t) => {
  for (const { kill, stops, allows } of VECTORS.names) {
    const { copy } = replay([{ ...snapshot(1, []), entries: [targetOf(kill)] }]);
    const stopped = [...stops, ...allows].filter((name) => {
      const { kind, id } = targetOf(name);
      return copy.find(kind, id, 0, NOW.wallMs);
    });
    t.strictSame(stopped, stops, kill);
  }
});

/** The steps of the protocol page, with the regular expressions that it prints. */
function reduceAsDocumented(name: string, steps: readonly RegExp[]): ModelName {
  const replacements: Record<number, string> = { 7: '-', 8: 'claude-$2-$1', 9: 'gpt-3-5-' };
  const found = new Map<number, RegExpExecArray | null>();
  let key = name.toLowerCase();
  for (const [index, pattern] of steps.entries()) {
    const step = index + 1;
    if (step === 5 && found.get(4) === null) continue;
    found.set(step, pattern.exec(key));
    key = key.replace(step === 7 ? new RegExp(pattern, 'g') : pattern, replacements[step] ?? '');
  }
  return { key: key || name, snapshot: found.get(6)?.[1]?.replaceAll('-', '') };
}

t.test('the protocol page reduces model names as the SDK does', async (t) => {
  const page = readFileSync('docs/reference/http-api.md', 'utf8');
  const steps = [...page.matchAll(/^# \d+\. .*\n(.+)/gm)].map(([, source]) => new RegExp(source!));
  const models = VECTORS.names
    .flatMap(({ kill, stops, allows }) => [kill, ...stops, ...allows].map(targetOf))
    .filter(({ kind }) => kind === 'model');
  for (const { id } of models) t.strictSame(reduceAsDocumented(id, steps), parseModelName(id), id);
  for (const [index, pattern] of steps.entries()) {
    const without = steps.with(index, /(?!)/);
    const isNeeded = models.some(
      ({ id }) => reduceAsDocumented(id, without).key !== parseModelName(id).key,
    );
    t.ok(isNeeded, `a vector needs ${pattern.source}`);
  }
});
