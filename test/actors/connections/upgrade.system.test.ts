/** Granted scopes across an upgrade and a rollback. The last release does not store them. */
import { dirname, join } from 'node:path';
import t from 'tap';
import { LAST_RELEASE, testWithRelease } from '../../apps/server/fixtures/released-build.js';
import { gitLab } from '../../fixtures/connections/company-services.js';
import { CompanySetup, recipe } from '../../fixtures/connections/company-setup.js';
import { HostedService } from '../../fixtures/connections/hosted-service.js';
import { matches } from '../../fixtures/match.js';
import { programPath } from '../../fixtures/programs/new-setup.js';

testWithRelease(
  t,
  [LAST_RELEASE],
  'each release uses the other’s connections',
  async (t, server) => {
    const released = (name: string): string => join(dirname(server), `${name}.js`);
    const tokenFields: { scope?: string } = {};
    const service = await HostedService.start(t, (self) => ({ ...gitLab(self), tokenFields }));
    const company = await CompanySetup.start(t, [recipe('gitlab', service)], released);
    t.equal(await company.connect('gitlab'), 'connected');
    const call = await company.caller('gitlab');
    const listed = async () => (await company.setup.admin('GET', '/connections')).items;
    const renew = async (): Promise<void> => {
      service.expireAccessTokens();
      t.match(await call(), /Halos has renewed it/);
      t.equal(await call(), 'done');
    };

    await company.restart(programPath);
    matches(t, await listed(), [{ scopes: ['mcp'], scopesAssumed: true, excessScopes: undefined }]);
    tokenFields.scope = 'mcp sudo';
    await renew();
    const granted = [{ scopes: ['mcp', 'sudo'], scopesAssumed: undefined, excessScopes: ['sudo'] }];
    matches(t, await listed(), granted, 'a renewal reports the granted scopes');

    await company.restart(released);
    t.equal(await call(), 'done');
    await company.restart(programPath);
    matches(t, await listed(), granted);
  },
);
