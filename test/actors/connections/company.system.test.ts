/** The guide's entries for Entra ID, GitLab and Slack, the check, and a secret that expires. */
import t from 'tap';
import {
  entra,
  gitLab,
  slack,
  withoutOfflineAccess,
} from '../../fixtures/connections/company-services.js';
import { CompanySetup, recipe } from '../../fixtures/connections/company-setup.js';
import { HostedService } from '../../fixtures/connections/hosted-service.js';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import { matches } from '../../fixtures/match.js';
import { eventually } from '../../fixtures/programs/halo-server.js';

const services = {
  devops: await HostedService.start(t, entra),
  gitlab: await HostedService.start(t, gitLab),
  slack: await HostedService.start(t, slack),
};
const { devops } = services;
const strict = await HostedService.start(t, withoutOfflineAccess('authorization'));
const stricter = await HostedService.start(t, withoutOfflineAccess('registration'));
const company = await CompanySetup.start(t, [
  ...Object.entries(services).map(([name, service]) => recipe(name, service)),
  { ...recipe('devops', devops), name: 'expiring' },
  { ...recipe('devops', devops), name: 'named', resource: devops.mcp },
  { ...recipe('devops', devops), name: 'no-resource', resource: undefined },
  { name: 'no-issuer', url: devops.url },
  { name: 'no-client', url: devops.url, issuer: recipe('devops', devops)['issuer'] },
  { name: 'no-endpoints', url: services.slack.url },
  { ...recipe('devops', devops), name: 'mistyped', url: `${devops.url}s` },
  { name: 'no-scope', url: strict.url },
  { name: 'strict', url: strict.url, scope: 'repo' },
  { name: 'stricter', url: stricter.url, scope: 'repo' },
  { name: 'wrong-scope', url: strict.url, scope: 'other' },
]);
const { setup } = company;
company.saveSecret('devops', devops);
company.saveSecret('slack', services.slack);

for (const [name, service] of Object.entries({ ...services, named: devops })) {
  t.test(`the entry ${name} passes the check, connects and renews`, async (t) => {
    const { items } = await setup.admin('GET', `/connection-checks?server=${name}`);
    t.equal(await company.connect(name), 'connected');
    const sent = service.authorizations.at(-1)!;
    const request = { scopes: sent['scope']!.split(' '), resource: sent['resource'] };
    matches(t, items, [{ error: undefined, redirectUri: sent['redirect_uri'], request }]);
    const call = await company.caller(name);
    t.equal(await call(), 'done');
    service.expireAccessTokens();
    t.match(await call(), /Halos has renewed it/);
    t.equal(await call(), 'done');
  });
}

t.test('each error names the missing setting', async (t) => {
  t.match(await company.connect('no-issuer'), /declare the issuer in connections\.yaml/);
  t.match(await company.connect('no-resource'), /invalid_target; declare a resource/);
  t.match(await company.connect('no-endpoints'), /declare issuer and endpoints/);
});

t.test('the check shows the scopes, and fails if users could not connect', async (t) => {
  const one = await setup.must('halo', 'connection', 'check', 'no-scope');
  t.match(
    one.replaceAll(/\n +/g, ' '),
    /^scopes +repo delete_repo offline_access\nscopes from +all that .* set scope/m,
  );
  const { code, out } = await setup.run('halo', 'connection', 'check');
  t.equal(code, 1);
  const failed = [...out.matchAll(/^server +(\S+)\nresult +failed/gm)].map(([, name]) => name);
  t.strictSame(failed, ['no-issuer', 'no-client', 'no-endpoints', 'mistyped']);
  t.match(
    out.replaceAll(/\n +/g, ' '),
    /^server +mistyped\nresult +failed: .*status 404; check its url/m,
  );
  t.notMatch(out, /^warning/m);
  t.notMatch(out, /^.{81}/m);
  const unknown = await setup.admin('GET', '/connection-checks?server=other');
  t.equal(unknown.code, 'connection_server_unknown');
});

t.test('a configured scope still connects where offline_access is denied', async (t) => {
  const scopesAt = ({ authorizations }: HostedService) => authorizations.map((one) => one['scope']);
  t.equal(await company.connect('strict'), 'connected');
  t.strictSame(scopesAt(strict), ['repo offline_access', 'repo']);
  t.equal(await company.connect('stricter'), 'connected');
  t.strictSame(scopesAt(stricter), ['repo']);
  t.match(await company.connect('wrong-scope'), /invalid_scope; declare a scope/);
});

t.test('an expired client secret offers to reconnect, and a new one heals it', async (t) => {
  t.equal(await company.connect('expiring'), 'connected');
  const call = await company.caller('expiring');
  devops.secret = 'the-second-secret';
  devops.expireAccessTokens();
  t.match(await call(), /renewal .* was rejected: .*AADSTS7000222.*select Connect again/);
  const renewalError = /invalid_client \(AADSTS7000222\).*secret may have expired/;
  matches(t, await company.connection('expiring'), { status: 'ended', renewalError });
  await setup.must('halod', 'setup', 'claude-code');
  const listed = await setup.must('halod', 'connect');
  t.match(listed, /^expiring +renewal was rejected .* run `halod connect expiring`$/m);
  t.match(await setup.must('halod', 'connect', 'expiring', '--print'), /Connect expiring again at/);

  company.saveSecret('devops', devops);
  await eventually(async () => (await call()) === 'done', WITHIN_MS, 'the renewal');
  const healed = { status: 'connected', renewalError: undefined };
  matches(t, await company.connection('expiring'), healed);
});
