/** A seeded year of keys in which periods, teams and lists change, each after its preview. */
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { apiKeys } from '#actors/api-keys/contract.js';
import { applyLimit } from '#actors/api-keys/key-limit.js';
import { budgets, type EffectiveLimits } from '#actors/budgets/contract.js';
import { usualLengthMs } from '#actors/budgets/period-lengths.js';
import { budgetsFile } from '#actors/budgets/settings.js';
import { type LimitSettings, limitChanges } from '#apps/server/edits/limit-changes.js';
import { readSettings } from '#policy/files/settings-file.js';
import { teamsFile } from '#policy/files/teams-file.js';
import { seededRandom } from '#runtime/random.js';
import { DAY_MS, DAY_SECONDS } from '#runtime/time/units.js';
import { onEachBackend } from '#test/fixtures/replicas/each-backend.js';

const SEED = Number(process.env['SEED'] ?? Date.now() % 2 ** 31);
const STEP_DAYS = 10;
const USERS = ['svc-a', 'svc-b'];
const TERMS = { audiences: ['halo:gateway'], postureExempt: false, ttlSeconds: 366 * DAY_SECONDS };
const FIRST = { period: 'month', members: ['svc-a'], models: ['claude-*'] };
const by = { type: 'admin', id: 'root' } as const;

function policyWith({ period, members, models }: typeof FIRST) {
  const money = { unit: 'microusd', period, limit: 9_000 };
  const all = [
    { name: 'keys', per: 'key', ...money },
    { name: 'spend', per: 'user', teamLimits: { red: 3_000 }, ...money },
  ];
  return {
    'teams.yaml': JSON.stringify({ teams: [{ name: 'red', users: members, models }] }),
    'budgets.yaml': JSON.stringify({ budgets: all }),
  };
}

function settingsOf(choices: typeof FIRST): LimitSettings {
  const files = Object.entries(policyWith(choices)).map(([name, text]) => ({ name, text }));
  const read: any = readSettings(files, [teamsFile, budgetsFile], []);
  return { teams: read[teamsFile.name], budgets: read[budgetsFile.name] };
}

const effectOf = ({ payingTeam, budgets, modelLists }: EffectiveLimits) => [
  payingTeam,
  modelLists,
  budgets.map(({ limit, period }) => [limit, period]),
];

onEachBackend(
  'in a year, limits change only as previewed, and no own limit allows more per day',
  {
    actors: ['api-keys', 'budgets', 'agents', 'sessions', 'directory', 'devices', 'catalog'],
    policy: policyWith(FIRST),
  },
  async (one, two, t) => {
    t.comment(`seed ${SEED}`);
    await two.host.close();
    const random = seededRandom(SEED);
    const pick = <Item>(items: readonly Item[]): Item =>
      items[Math.floor(random.fraction() * items.length)]!;
    const keys: { id: string; label: string; perMs: number }[] = [];
    let replica = one;
    let choices = FIRST;
    let previewed = 0;
    const everyLimit = () =>
      replica.ask(budgets).limitsOf({ callers: keys.map(({ id }) => ({ key: id })) });

    for (let day = 0; day < 365; day += STEP_DAYS) {
      const limit = pick([600, 30_000]);
      const perMs = limit / usualLengthMs(choices.period)!;
      if (keys.length < 2 || pick([true, false, false])) {
        const named = { name: `job-${keys.length}`, user: pick(USERS) };
        const { id } = await replica.ask(apiKeys).create({ by, ...named, ...TERMS });
        await applyLimit(replica.ask, id, { budget: 'keys', limit, onlyLowers: false }, by);
        keys.push({ id, label: `the key ${named.name} of ${named.user}`, perMs });
      } else {
        const key = pick(keys);
        await replica
          .ask(apiKeys)
          .setLimit({ budget: 'keys', subject: key.id, limit, reason: 'A test.', by });
        key.perMs = perMs;
      }

      const change = pick([
        { period: pick(['day', 'week', 'month', '30d']) },
        { members: pick([['svc-a'], ['svc-b'], USERS]) },
        { models: pick([['claude-*'], ['gpt-*']]) },
      ]);
      const next = { ...choices, ...change };
      const groups = await limitChanges(replica.ask, settingsOf(choices), settingsOf(next));
      const named = new Set(groups.flatMap(({ callers }) => callers));
      const before = await everyLimit();
      await replica.host.close();
      replica = await replica.another(policyWith(next));
      choices = next;
      await replica.pass(STEP_DAYS * DAY_MS);
      for (const [at, after] of (await everyLimit()).entries()) {
        const { label, perMs } = keys[at]!;
        const hasChanged = !isDeepStrictEqual(effectOf(before[at]!), effectOf(after));
        assert.equal(named.has(label), hasChanged, `${label} on day ${day}`);
        const allowed = Math.round(perMs * usualLengthMs(choices.period)!);
        assert.ok(after.budgets[0]!.limit <= allowed, `the limit of ${label} on day ${day}`);
        previewed += Number(hasChanged);
      }
    }
    t.ok(previewed > 0);
  },
);
