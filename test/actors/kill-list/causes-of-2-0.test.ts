/** The causes of kills that release 2.0 has stored or changed, which writes no `kill-causes`. */
import root from 'tap';
import { directory } from '#actors/directory/contract.js';
import { type KillEntry, killList } from '#actors/kill-list/contract.js';
import { LEAVER_KILLS_STREAM, leaverKillRecord } from '#actors/kill-list/views/leaver-kills.js';
import { leaverReason } from '#actors/kill-list/views/leaver-reason.js';
import { LEAVERS_STREAM, leaverRecord } from '#actors/kill-list/views/leavers.js';
import { KILL_LIST_STREAM, toKillAppend } from '#actors/kill-list/views/state.js';
import { HOUR_MS } from '#runtime/time/units.js';
import type { Append } from '#storage/store.js';
import { OKTA, patch, ROOT } from '#test/fixtures/identity/identities.js';
import { keepAlive } from '#test/fixtures/keep-alive.js';
import { matches } from '#test/fixtures/match.js';
import { type BackendReplica, onEachBackend } from '#test/fixtures/replicas/each-backend.js';

keepAlive(root);

const WANTED = { actors: ['directory', 'kill-list'] } as const;
const ADDRESS = 'bob@example.com';
const TARGET = { kind: 'user', id: ADDRESS };
const KILL = { ...TARGET, reason: 'A leak.', by: 'root', atMs: 1 };
const LEAVERS_KILL = { ...KILL, reason: leaverReason('bob'), by: 'okta' };
const BOTH = ['administrator', 'deactivation'];

/** A change in SCIM, together with 2.0's note that it has applied the change. */
function applied(version: number, isBlocked: boolean, covered: KillEntry | null = null): Append[] {
  const leaver = { address: ADDRESS, user: 'bob', scimId: 'id', externalId: null, atMs: 1 };
  return [
    leaverRecord({ ...leaver, isBlocked, version, byType: OKTA.type, by: OKTA.id }),
    leaverKillRecord({ address: ADDRESS, version, covered }),
  ];
}

/** Commits as 2.0 does. `entry` replaces the user's entry, which is in the first slot. */
async function storeAs20(replica: BackendReplica, records: Append[], entry?: KillEntry) {
  const version = (await replica.ask(killList).version()).version + 1;
  const kill = entry ? [toKillAppend({ type: 'kill', version, entry, slot: 1 })] : [];
  const streams = [KILL_LIST_STREAM, LEAVERS_STREAM, LEAVER_KILLS_STREAM];
  const unit = { streams, position: await replica.store.replay(streams, () => undefined) };
  await replica.store.commit(unit, () => ({ appends: [...records, ...kill] }));
}

async function causes({ ask }: BackendReplica): Promise<string[]> {
  await ask(killList).followLeavers();
  const [entry] = (await ask(killList).list()).entries;
  return entry ? (entry.causes?.map(({ type }) => type) ?? ['administrator']) : [];
}

async function hire({ ask }: BackendReplica): Promise<void> {
  const person = { userName: 'bob', attributes: JSON.stringify({ emails: [{ value: ADDRESS }] }) };
  await ask(directory).createPerson({ id: 'id', person, by: OKTA });
}

const lift = ({ ask }: BackendReplica) => ask(killList).lift({ ...TARGET, ...ROOT });

onEachBackend('a deactivation behind a permanent kill remains', WANTED, async (one, two, t) => {
  await storeAs20(one, applied(1, true), KILL);
  matches(t, await lift(two), { lifted: true, remaining: [{ type: 'deactivation', by: 'okta' }] });
  const enforced = await one.ask(killList).firstOf([TARGET]);
  matches(t, enforced, { reason: LEAVERS_KILL.reason, expiresAtMs: undefined });
});

onEachBackend('a covered kill is a cause, and expires', WANTED, async (one, two, t) => {
  const covered = { ...KILL, expiresAtMs: Date.now() + HOUR_MS };
  await storeAs20(one, applied(1, true, covered), LEAVERS_KILL);
  t.strictSame(await causes(two), BOTH);
  await one.pass(2 * HOUR_MS);
  await two.ask(killList).liftExpired();
  t.strictSame(await causes(one), ['deactivation']);
  matches(t, await one.recorded(), [{ kind: 'kill-list.cause-ended', by: { type: 'server' } }]);
});

onEachBackend('2.0’s changes between this release’s count', WANTED, async (one, two, t) => {
  const { version } = await one.ask(killList).kill({ ...TARGET, ...ROOT });
  await storeAs20(one, applied(1, true));
  t.strictSame(await causes(two), BOTH, 'a deactivation');
  t.equal((await one.ask(killList).version()).version, version + 1, 'cached lists are outdated');
  const recorded = [{ data: { cause: 'administrator' } }, { data: { cause: 'deactivation' } }];
  matches(t, await one.recorded(), recorded, 'a restore can repeat both causes');
  await storeAs20(one, applied(2, false));
  t.strictSame(await causes(two), ['administrator'], 'a reactivation');
  await storeAs20(one, applied(3, true));
  await lift(two);
  t.strictSame(await causes(one), ['deactivation']);
  await storeAs20(one, [], KILL);
  t.strictSame(await causes(two), BOTH, 'a permanent kill');
  await two.ask(killList).lift({ ...TARGET, ...ROOT, cause: 'deactivation' });
  await storeAs20(one, [], { ...KILL, reason: 'Another leak.' });
  t.strictSame(await causes(await one.another()), ['administrator'], 'a lift stays in effect');
});

onEachBackend('2.0 finds the kill that a reactivation leaves', WANTED, async (one, _two, t) => {
  await hire(one);
  await patch(one, 'id', { active: false });
  await one.ask(killList).followLeavers();
  const expiresAtMs = Date.now() + HOUR_MS;
  await one.ask(killList).kill({ ...TARGET, ...ROOT, expiresAtMs });
  const covered = async (): Promise<unknown> => {
    const bodies: string[] = [];
    await one.store.replay([LEAVER_KILLS_STREAM], (page) => {
      bodies.push(...page.map(({ body }) => body));
    });
    return JSON.parse(bodies.at(-1) ?? '').at(-1);
  };
  matches(t, await covered(), { ...TARGET, by: 'root', expiresAtMs });
  await lift(one);
  t.equal(await covered(), null, 'a lifted kill does not return');
});
