/** A start uses the saved validation only if nothing that it depends on has changed. */
import { createHmac } from 'node:crypto';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { checkDirectory } from '#apps/server/policy/policy-tasks.js';
import { PolicyWatch } from '#apps/server/policy/policy-watch.js';
import { SavedPolicy } from '#apps/server/policy/saved-policy.js';
import { systemRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import { policyFiles } from '#test/fixtures/policy-files.js';

const TEAMS = 'teams: [{name: red, users: [ann]}]\n';
const later = { ...systemClock, wallMs: () => Date.now() + 60_000 };

function keysOf(secret: string) {
  const hmac = (label: string, text: string) =>
    createHmac('sha256', secret + label)
      .update(text)
      .digest('hex');
  return { hmac, isHmac: (label: string, text: string, mac: string) => hmac(label, text) === mac };
}

function setUp(t: Test) {
  const files = policyFiles({ 'teams.yaml': TEAMS }).map(({ name, text }) => [name, text]);
  const home = t.testdir({ policy: Object.fromEntries(files) });
  const file = join(home, 'data/checked-policy');
  /** Starts a watch, and returns what became active and whether it had to be validated. */
  const start = async ({ secret = 'a', build }: { secret?: string; build?: string } = {}) => {
    let isValidated = false;
    let active: unknown;
    const run = async (_task: string, input: any): Promise<any> => {
      isValidated = true;
      return structuredClone(await checkDirectory(input));
    };
    const digest = build === undefined ? undefined : async () => build;
    const watch = new PolicyWatch(
      join(home, 'policy'),
      later,
      { run, close: async () => undefined },
      undefined,
      {
        last: undefined,
        retain: (checked) => {
          active = checked;
        },
        saved: new SavedPolicy(file, keysOf(secret), systemRandom, digest),
      },
    );
    watch.noted((await watch.next())!);
    await watch.close();
    return { isValidated, active };
  };
  const write = (name: string, text: string) => writeFileSync(join(home, 'policy', name), text);
  return { file, start, write };
}

t.test('an unchanged policy is not validated again, and has the same result', async (t) => {
  const { start } = setUp(t);
  const first = await start();
  t.equal(first.isValidated, true);
  t.strictSame(await start(), { isValidated: false, active: first.active });
});

t.test('another build, key or policy file, or a damaged result, is validated', async (t) => {
  const { file, start, write } = setUp(t);
  const isValidated = async (changes = {}) => (await start(changes)).isValidated;
  await start();
  const saved = readFileSync(file, 'latin1');
  const middle = saved.length >> 1;
  const flipped =
    saved.slice(0, middle) + (saved[middle] === 'A' ? 'B' : 'A') + saved.slice(middle + 1);
  for (const damaged of ['', saved.slice(0, middle), flipped]) {
    writeFileSync(file, damaged);
    t.equal(await isValidated(), true);
  }
  for (const changes of [{ secret: 'b' }, { build: 'next' }]) {
    writeFileSync(file, saved);
    t.equal(await isValidated(changes), true);
  }
  writeFileSync(file, saved);
  write('teams.yaml', TEAMS.replace('ann', 'bob'));
  t.equal(await isValidated(), true);
  write('Roles.YML', 'admin: {users: [bob]}\n');
  t.strictSame(await start(), { isValidated: true, active: undefined }, 'a misnamed file');
});

t.test('nothing is saved after an upgrade in place', async (t) => {
  const { file, start } = setUp(t);
  const { active } = await start();
  rmSync(file);
  let installed = 'old';
  const saved = new SavedPolicy(file, keysOf('a'), systemRandom, async () => installed);
  installed = 'new';
  await saved.save(active as any);
  t.equal(existsSync(file), false);
  installed = 'old';
  await saved.save(active as any);
  t.equal(existsSync(file), true);
});
