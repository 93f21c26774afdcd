/** Requests authenticated by a session, from the cookie to the audit log, on both backends. */
import t from 'tap';
import { directory } from '#actors/directory/contract.js';
import { adminParty, userParty } from '#storage/writes/audit-event-kinds.js';
import { openPage, signIn } from '../../fixtures/identity/signed-in.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { matches } from '../../fixtures/match.js';
import { onEachBackend } from '../../fixtures/replicas/each-backend.js';

keepAlive(t);

const ACTORS = ['sessions', 'directory', 'kill-list', 'devices'] as const;
const WANTED = { actors: ACTORS, policy: { 'roles.yaml': 'admin: {groups: [ops]}' } };
const DEPROVISION = '/api/v1/users/bob/deprovision';
const REVOKE = '/api/v1/sessions/revoke';
const LEFT = { reason: 'left' };

onEachBackend('the audit record names the signed-in user', WANTED, async (one, two, t) => {
  const send = await openPage(t, two, ACTORS);
  const ann = await signIn(one, 'ann', 'ops');
  const out = await send(ann.secret, 'POST', DEPROVISION, LEFT);
  matches(t, out, { status: 200, json: { active: false, by: 'ann' } });
  const act = { kind: 'user.deprovisioned', by: userParty('ann'), data: { user: 'bob' } };
  matches(t, (await one.recorded()).at(-1), act);
  await one.ask(directory).deprovision({ user: 'ann', ...LEFT, by: adminParty('root') });
  const late = await send(ann.secret, 'POST', '/api/v1/users/bob/reinstate', LEFT);
  matches(t, late, { status: 401, json: { code: 'session_over' } }, 'not after their session ends');
});

onEachBackend(
  'a user without a role can list and end their own sessions',
  WANTED,
  async (one, _two, t) => {
    const send = await openPage(t, one, ACTORS);
    const bob = await signIn(one, 'bob');
    const again = await signIn(one, 'bob');
    const ann = await signIn(one, 'ann', 'ops');
    const idsFor = async (secret: string, query = ''): Promise<unknown[]> => {
      const { json } = await send(secret, 'GET', `/api/v1/sessions${query}`);
      return json.items.map((item: any) => [item.id, item.current]);
    };
    const own = [
      [bob.session.id, true],
      [again.session.id, undefined],
    ];
    t.strictSame(await idsFor(bob.secret), own);
    t.strictSame(await idsFor(bob.secret, '?user=BOB'), own);
    t.equal((await idsFor(ann.secret)).length, 3, 'an administrator sees all');
    const admin = { status: 403, json: { code: 'role_missing', detail: /role admin/ } };
    matches(t, await send(bob.secret, 'GET', '/api/v1/sessions?user=ann'), admin);
    matches(t, await send(bob.secret, 'POST', REVOKE, { user: 'ann' }), admin);
    matches(t, await send(bob.secret, 'POST', DEPROVISION, LEFT), admin);
    const others = await send(bob.secret, 'POST', REVOKE, { sessionId: ann.session.id });
    matches(t, others, { status: 404, json: { code: 'session_not_found' } });
    const single = await send(bob.secret, 'POST', REVOKE, { sessionId: again.session.id });
    matches(t, single, { status: 200, json: { revoked: 1 } });
    matches(t, await send(bob.secret, 'POST', REVOKE, { user: 'bob' }), { json: { revoked: 1 } });
    t.equal((await send(bob.secret, 'GET', '/api/v1/sessions')).status, 401);
    t.strictSame(await idsFor(ann.secret), [[ann.session.id, true]]);
  },
);
