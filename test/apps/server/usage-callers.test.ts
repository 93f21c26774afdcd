/** A usage token works only while its device is neither revoked nor killed. */
import t from 'tap';
import { usageCallerOf } from '#apps/server/usage-callers.js';
import type { Ask } from '#runtime/actors/contract.js';
import { rejectsWith } from '#test/fixtures/match.js';

const TOKEN = 'a usage token';

/** The actors know one token, whose device has this state. */
function actorsWith(state: object): Ask {
  const actors = {
    admitExport: async (token: string) => (token === TOKEN ? 'dev_1' : null),
    get: async () => ({ user: 'ann', ...state }),
  };
  return (() => actors) as unknown as Ask;
}

t.test('a usage token identifies its device and user', async (t) => {
  const caller = await usageCallerOf(actorsWith({}), TOKEN);
  t.strictSame(caller, { kind: 'usage', device: 'dev_1', user: 'ann' });
  t.equal(await usageCallerOf(actorsWith({}), 'another token'), null);
});

t.test('the usage token of a revoked or killed device is rejected', async (t) => {
  await rejectsWith(t, usageCallerOf(actorsWith({ revokedAtMs: 1 }), TOKEN), {
    code: 'device_revoked',
  });
  await rejectsWith(t, usageCallerOf(actorsWith({ killed: true }), TOKEN), {
    code: 'device_killed',
  });
});
