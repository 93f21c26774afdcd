/** When a thread of a real server dies, either it is replaced or the whole process exits. */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { IS_PORTABLE } from '../../fixtures/http/tested-front.js';
import { matches } from '../../fixtures/match.js';
import { policyFiles } from '../../fixtures/policy-files.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { fromStatus } from '../../fixtures/programs/server-status.js';
import { appliesHere } from '../../fixtures/restricted.js';
import {
  REPLACED_WITHIN_MS,
  start,
  testActorThreadDeath,
  testHttpThreadDeath,
  untilReplaced,
} from './fixtures/thread-deaths.js';

/** Crashes of one actor per minute before the process exits. */
const CRASHES_MAX = 5;

testActorThreadDeath(t, 'throw');

t.test('the last valid policy survives the loss of the decision thread', async (t) => {
  const policies = mkdtempSync(join(tmpdir(), 'halo-policy-'));
  for (const { name, text } of policyFiles()) writeFileSync(join(policies, name), text);
  const faulty = await start(t, ['--policy-dir', policies]);
  const { server } = faulty;
  const digest = () => fromStatus<string>(server, 'a policy', ({ policy }) => policy.digest);
  const before = await digest();
  writeFileSync(join(policies, 'bad.cedar'), 'permit (principal, action, resource);');
  const rejection = /The policy was rejected/g;
  const isRejected = (times: number) => (): boolean =>
    (server.output.match(rejection)?.length ?? 0) >= times;
  await eventually(isRejected(1), REPLACED_WITHIN_MS, 'a policy rejection');
  faulty.order('actors-0', 'exit-on-list');
  await untilReplaced(faulty);
  await eventually(isRejected(2), REPLACED_WITHIN_MS, 'the next thread’s rejection');
  t.equal(await digest(), before);
  const { json } = await server.admin('POST', '/api/v1/decisions', {
    principal: { type: 'Agent', id: 'a' },
    action: 'tool:call',
    resource: { type: 'Tool', id: 'search' },
  });
  matches(t, json, { decision: 'allow', reasons: ['agents-call-tools'] });
});

t.test('an actor with a bug is restarted, and its caller fails immediately', async (t) => {
  const faulty = await start(t);
  faulty.order('actors-0', 'bug');
  t.strictSame(await untilReplaced(faulty), ['actor_restarted']);
  const isLogged = () => faulty.server.output.includes('An actor crashed and is restarting');
  await eventually(isLogged, REPLACED_WITHIN_MS, 'the log line');
  await eventually(async () => {
    const status = await faulty.server.admin('GET', '/v1/status');
    const devices = status.json.actors.find(({ name }: { name: string }) => name === 'devices');
    return devices?.state === 'running' && devices.restarts === 1;
  }, REPLACED_WITHIN_MS);
});

t.test('an actor that crashes repeatedly makes the process exit with code 1', async (t) => {
  const faulty = await start(t);
  let crashes = 0;
  while (!faulty.server.exited && crashes <= CRASHES_MAX) {
    faulty.order('actors-0', 'bug');
    crashes += 1;
    if (crashes <= CRASHES_MAX) await untilReplaced(faulty);
    else await eventually(async () => (await faulty.ask()) !== 'in', REPLACED_WITHIN_MS);
  }
  await eventually(() => faulty.server.exited, REPLACED_WITHIN_MS, 'process exit');
  t.equal(await faulty.server.ended(), 1);
  t.equal(crashes, CRASHES_MAX + 1);
  t.match(faulty.server.output, /Exiting after a fatal error/);
});

testHttpThreadDeath(t, 'throw');

// Node closes the portable front end's sockets itself, but not those of the native library.
if (IS_PORTABLE) testHttpThreadDeath(t, 'exhaust-memory');

t.test('an HTTP thread that dies without closing its sockets ends the process', async (t) => {
  if (!appliesHere(t, 'a process that ends with its HTTP thread')) return;
  const faulty = await start(t);
  faulty.order('front-0', 'exhaust-memory');
  await eventually(() => faulty.server.exited, REPLACED_WITHIN_MS, 'process exit');
  const how = await faulty.server.stop();
  t.not(how, 0);
  t.comment(`it ended with ${how}`);
});
