import t from 'tap';
import { ACTOR_AUDIENCE, type Claims, jobOf, type Root } from '#actors/agents/claims.js';
import { runOf } from '#actors/agents/tokens/run-claims.js';
import { HOOKS_AUDIENCE } from '#identity/job.js';
import { matches } from '../../fixtures/match.js';

t.test('only a workload’s own token for the hook alone is that of a job', async (t) => {
  const link = { agent: 'bot', jti: 'one' };
  const claims = (type: Root['type'], aud: string[], chain = [link]) =>
    ({
      aud,
      scope: '',
      jti: 'one',
      halo: { root: { type, id: 'ci' }, chain },
    }) as unknown as Claims;
  matches(t, jobOf(claims('workload', [HOOKS_AUDIENCE])), { workload: 'ci' });
  const others = [
    claims('device', [HOOKS_AUDIENCE]),
    claims('session', [HOOKS_AUDIENCE]),
    claims('workload', [ACTOR_AUDIENCE]),
    claims('workload', [HOOKS_AUDIENCE, 'halo:gateway']),
    claims('workload', [HOOKS_AUDIENCE], [link, link]),
  ];
  t.strictSame(others.filter(jobOf), []);
});

t.test('a run’s key survives a renewal, and differs for every other run', async (t) => {
  const keyOf = (stated: Record<string, string>, holder: string, jti: string) => {
    const root = { type: 'workload', id: 'ci', holder, run: runOf(stated) };
    const claims = { aud: [HOOKS_AUDIENCE], jti, halo: { root, chain: [{ jti }] } };
    return jobOf(claims as unknown as Claims)?.runKey;
  };
  const run = { repository: 'acme/shop', run_id: '7', run_attempt: '1' };
  t.equal(keyOf(run, 'key', 'one'), keyOf(run, 'other key', 'two'));
  t.equal(keyOf({}, 'key', 'one'), keyOf({}, 'key', 'two'));
  const changes = [{}, { run_id: '8' }, { run_attempt: '2' }, { repository: 'acme/fork' }];
  const keys = changes.map((change) => keyOf({ ...run, ...change }, 'key', 'one'));
  keys.push(keyOf({}, 'key', 'one'), keyOf({}, 'other key', 'one'));
  t.equal(new Set(keys).size, keys.length);
});
