/** Polls of an open console do not keep its session alive. */
import t from 'tap';
import { sessions } from '#actors/sessions/contract.js';
import { digestOf } from '#identity/secrets.js';
import { call } from '../../fixtures/http/http-client.js';
import { startFront } from '../../fixtures/http/http-front.js';
import { containing, matches, rejectsWith } from '../../fixtures/match.js';
import { ScriptedSessions } from '../../fixtures/mocks/sessions.js';
import { onEachBackend } from '../../fixtures/replicas/each-backend.js';

const IDLE_MS = 600_000;

onEachBackend(
  'a poll does not extend the idle timeout',
  { actors: ['sessions'] },
  async (one, _two, t) => {
    const client = one.ask(sessions);
    const signIn = async (user: string): Promise<string> => {
      const times = { idleMs: IDLE_MS, maxMs: 10 * IDLE_MS };
      const input = { user, groups: [], attempt: user, withNeighbors: false, ...times };
      return digestOf((await client.signIn(input)).secret);
    };
    const polling = await signIn('ann');
    const working = await signIn('bob');
    await one.pass(0.6 * IDLE_MS);
    await client.authenticatePoll(polling);
    await client.authenticate(working);
    await one.pass(0.6 * IDLE_MS);
    await rejectsWith(t, client.authenticatePoll(polling), { code: 'session_over' });
    matches(t, await client.authenticatePoll(working), containing('"user":"bob"'));
  },
);

t.test('background=1 marks a poll on routes with and without a query', async (t) => {
  const scripted = new ScriptedSessions();
  const front = await startFront({ actors: { sessions: scripted } });
  t.teardown(() => front.close());
  const headers = { cookie: `__Host-halo_session=${scripted.signIn({ roles: ['viewer'] })}` };
  const kinds = {
    'devices?limit=5&background=1': 'authenticatePoll',
    'leases?background=1': 'authenticatePoll',
    'devices?q=background=1': 'authenticate',
  };
  for (const [path, kind] of Object.entries(kinds)) {
    t.equal((await call(front.url, 'GET', `/api/v1/${path}`, { headers })).status, 200, path);
    t.strictSame(scripted.kinds(), [kind], path);
  }
});
