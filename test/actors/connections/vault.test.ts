/** Stored tokens are bound to their owner, so a changed row in storage cannot redirect them. */
import { randomBytes } from 'node:crypto';
import t from 'tap';
import type { Grant } from '#actors/connections/oauth/types.js';
import { Vault } from '#actors/connections/vault.js';
import { systemRandom } from '#runtime/random.js';

t.test('a grant opens only for its user, server, URL and issuer, and with its key', async (t) => {
  const vault = new Vault([randomBytes(32)], systemRandom);
  const owner = { user: 'ann', server: 'ops', url: 'https://a.test', issuer: 'https://b.test' };
  const sealed = vault.sealGrant(owner, { accessToken: 'secret' } as Grant);
  t.equal(vault.openGrant({ ...owner, sealed })?.accessToken, 'secret');
  for (const field of Object.keys(owner)) {
    t.equal(vault.openGrant({ ...owner, [field]: 'another', sealed }), undefined, field);
  }
  t.equal(new Vault([randomBytes(32)], systemRandom).openGrant({ ...owner, sealed }), undefined);
});
