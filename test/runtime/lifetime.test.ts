import t from 'tap';
import { Lifetime } from '#runtime/lifetime.js';
import { rejectsWith } from '../fixtures/match.js';

t.test('a wait ends with its work, or with the first reason that ended the lifetime', async (t) => {
  const lifetime = new Lifetime();
  t.equal(await lifetime.within(Promise.resolve(1)), 1);
  await rejectsWith(t, lifetime.within(Promise.reject(new Error('own'))), { message: 'own' });
  const never = new Promise(() => undefined);
  const before = lifetime.within(never);
  lifetime.end(new Error('first'));
  lifetime.end(new Error('second'));
  await rejectsWith(t, before, { message: 'first' });
  await rejectsWith(t, lifetime.within(never), { message: 'first' }, 'also for a later call');
});
