/** The rules between the keys of an entry in `connections.yaml`. */
import t from 'tap';
import { connectionsFile } from '#actors/connections/settings.js';
import { readSettings } from '#policy/files/settings-file.js';
import type { PolicyIssue } from '#policy/validation/issue.js';
import { matches } from '../../fixtures/match.js';

const issuer = 'https://login.example.com';
const endpoints = { authorization: `${issuer}/authorize`, token: `${issuer}/token` };

function faultsOf(more: object): string[] {
  const text = JSON.stringify({ servers: [{ name: 'ops', url: 'https://example.com', ...more }] });
  const issues: PolicyIssue[] = [];
  readSettings([{ name: connectionsFile.name, text }], [connectionsFile], issues);
  return issues.map(({ message }) => message);
}

t.test('a client and endpoints belong to one declared issuer', async (t) => {
  t.strictSame(faultsOf({ issuer, endpoints, client: { id: 'halos' } }), []);
  t.strictSame(faultsOf({ endpoints, client: { id: 'halos', issuer } }), []);
  matches(t, faultsOf({ client: { id: 'halos' } }), [/client needs the issuer/]);
  matches(t, faultsOf({ endpoints }), [/endpoints needs the issuer/]);
  const client = { id: 'halos', issuer: `${issuer}/other` };
  matches(t, faultsOf({ issuer, client }), [/issuer and client\.issuer differ/]);
  const plain = { ...endpoints, token: 'http://login.example.com/token' };
  matches(t, faultsOf({ issuer, endpoints: plain }), [/plain http needs privateNetworks/]);
});

t.test('without a resource, the administrator must choose the scopes', async (t) => {
  t.strictSame(faultsOf({ resource: false, scope: 'api://tools/.default' }), []);
  matches(t, faultsOf({ resource: false }), [/resource: false needs a scope/]);
  for (const resource of ['', true, 'two words']) {
    matches(t, faultsOf({ resource }), [/must be an identifier/]);
  }
});
