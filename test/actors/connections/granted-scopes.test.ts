/** Which of the scopes that issuers report count as wider than the configured ones. */
import t from 'tap';
import { excessScopes, scopesIn } from '#actors/connections/granted-scopes.js';

const DEFAULT = 'https://mcp.example.com/.default';
const CASES: Record<string, [granted: string, requested: string, configured: string, string[]]> = {
  'a narrowed configuration': ['repo delete_repo', 'repo delete_repo', 'repo', ['delete_repo']],
  'fewer than configured': ['repo', 'repo read:org', 'repo read:org', []],
  'more than requested, with commas': ['repo,gist', 'repo', 'repo', ['gist']],
  'the scopes of a sign-in': ['read openid email offline_access', 'read', 'read', []],
  'an expanded default': ['https://mcp.example.com/work', DEFAULT, DEFAULT, []],
  'a default that was replaced': ['api://a/write', DEFAULT, 'api://a/read', ['api://a/write']],
  'a scope without its resource': ['User.Read', '', 'https://graph.example/User.Read', []],
};

for (const [name, [granted, requested, configured, excess]] of Object.entries(CASES)) {
  t.test(name, async (t) => {
    t.strictSame(
      excessScopes(scopesIn(granted), scopesIn(requested), scopesIn(configured)),
      excess,
    );
  });
}
