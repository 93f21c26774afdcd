import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { decisionsActor } from '#actors/decisions/actor.js';
import { decisions } from '#actors/decisions/contract.js';
import { killListActor } from '#actors/kill-list/actor.js';
import { killList } from '#actors/kill-list/contract.js';
import { teamsFile } from '#policy/files/teams-file.js';
import { openPolicy } from '#policy/policy.js';
import { canonicalRequest } from '#policy/request/request.js';
import { checkPolicy } from '#policy/validation/check-policy.js';
import { ActorHost } from '#runtime/actors/actor-host.js';
import { clientOf } from '#runtime/actors/contract.js';
import { silentLog } from '#runtime/log/log.js';
import { seededRandom } from '#runtime/random.js';
import { AcceptedSettings } from '#storage/writes/accepted-settings.js';
import { adminParty } from '#storage/writes/audit-event-kinds.js';
import { testRecorder } from '../../fixtures/audit/test-recorder.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { until } from '../../fixtures/postgres/stores.js';
import { manualClock } from '../../fixtures/replicas/device-replica.js';
import { ModelDatabase } from '../../simulation/model/model-database.js';
import { ModelStore } from '../../simulation/model/model-store.js';

keepAlive(t);

const SCHEMA = `entity Team; entity User in [Team]; entity Tool;
action "tool:call" appliesTo { principal: [User], resource: [Tool] };`;
const THREE_POLLS_MS = 600;
const KILL = { kind: 'team', id: 'ops', reason: 'a test', by: adminParty('root') };

function openStorage() {
  const clock = manualClock();
  const random = seededRandom(1);
  const database = new ModelDatabase(clock, random);
  /** Starts a replica. Without `teams`, it has no `teams.yaml`. */
  const start = async (teams?: string) => {
    const files = [
      { name: 'schema.cedarschema', text: SCHEMA },
      { name: 'main.cedar', text: '@id("all") permit (principal is User, action, resource);' },
      ...(teams === undefined ? [] : [{ name: 'teams.yaml', text: `teams: [${teams}]` }]),
    ];
    const checked = checkPolicy(files, [teamsFile]);
    const settings = new AcceptedSettings();
    settings.accept({ digest: checked.digest, files: checked.ready!.settings });
    const store = new ModelStore(database, {});
    const shared = { store, clock, random, log: silentLog, evidence: testRecorder, settings };
    const policySource = { inherited: openPolicy(checked).policy, next: async () => undefined };
    const deciding = decisionsActor({
      ...shared,
      chaining: { replica: { id: 'r' } },
      policySource,
    });
    const host = new ActorHost([deciding, killListActor(shared)], {
      ...shared,
      onExhausted: () => undefined,
    });
    t.teardown(() => host.close().then(() => store.close()));
    await host.open();
    const decider = clientOf(decisions, host.localRef(decisions.name));
    const reasonFor = async (id: string, tool = 'db/query') => {
      const request = canonicalRequest({
        principal: { type: 'User', id },
        action: 'tool:call',
        resource: { type: 'Tool', id: tool },
      });
      const decided = await decider.decide({ request, caller: { type: 'gateway', id: 'gw_1' } });
      return 'reasons' in decided ? decided.reasons[0] : undefined;
    };
    return { kills: clientOf(killList, host.localRef(killList.name)), decider, reasonFor };
  };
  return { clock, start };
}

t.test('a killed team’s members stay blocked on a replica whose policy lacks it', async (t) => {
  const { clock, start } = openStorage();
  const first = await start('{name: ops, users: [ann]}');
  await first.kills.kill(KILL);
  const renamed = await start('{name: sre, users: [ann, bob]}');
  const dropped = await start();
  t.equal(await renamed.reasonFor('ann'), 'killed:team/ops');
  t.equal(await renamed.reasonFor('bob'), 'all');
  await dropped.kills.kill({ ...KILL, expiresAtMs: clock.wallMs() + 3_600_000 });
  t.equal(await dropped.reasonFor('ann'), 'killed:team/ops', 'also with another expiration');
  await dropped.kills.lift(KILL);
  t.equal(await renamed.reasonFor('ann'), 'all');
});

t.test('a kill follows its team’s members while the team exists', async (t) => {
  const { start } = openStorage();
  const without = await start();
  await without.kills.kill(KILL);
  await start('{name: ops, users: [ann]}');
  await until('ann is stored', async () => (await without.reasonFor('ann')) !== 'all');
  await start('{name: ops, users: [bob]}');
  await until('bob is stored', async () => (await without.reasonFor('bob')) !== 'all');
  t.equal(await without.reasonFor('bob'), 'killed:team/ops');
});

t.test('a replica does not store its members again after another has replaced them', async (t) => {
  const { clock, start } = openStorage();
  const without = await start();
  const older = await start('{name: ops, users: [ann]}');
  const newer = await start('{name: ops, users: [bob]}');
  await older.kills.kill(KILL);
  const expiresAtMs = clock.wallMs() + 3_600_000;
  const { version } = await newer.kills.kill({ ...KILL, expiresAtMs, mayShorten: true });
  await sleep(THREE_POLLS_MS);
  t.equal((await without.kills.version()).version, version);
  t.equal(await without.reasonFor('bob'), 'killed:team/ops');
});

t.test('the names in one replica’s decisions become known to the others', async (t) => {
  const { clock, start } = openStorage();
  const one = await start();
  const other = await start();
  await one.reasonFor('ann', 'db/vacuum');
  await until('the name is stored', async () => {
    clock.advance(1_000);
    return (await other.decider.names()).seen.length > 0;
  });
  t.strictSame(
    (await other.decider.names()).seen.map(({ kind, name }) => [kind, name]),
    [['tool', 'db/vacuum']],
  );
});
