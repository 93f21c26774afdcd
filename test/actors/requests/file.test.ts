/** The validation of `requests.yaml`. */
import t from 'tap';
import { requestsFile } from '#actors/requests/settings.js';
import { readSettings } from '#policy/files/settings-file.js';
import type { PolicyIssue } from '#policy/validation/issue.js';
import { matches } from '../../fixtures/match.js';

const HOOK = 'requests: []\nwebhook: ';
const FAULTS: ReadonlyArray<readonly [text: string, place: string, message: RegExp]> = [
  ['requests:\n  - {kind: role, item: Admin}', '2:24', /one of viewer, auditor, approver, admin/],
  ['requests:\n  - {kind: Role, item: admin}', '2:12', /written role/],
  ['requests:\n  - {kind: a, item: b, seconds: 2h}', '2:33', /a whole number from 1 to 2592000/],
  ['requests:\n  - {kind: a, item: b, seconds: 2592001}', '2:33', /a whole number/],
  ['requests:\n  - {kind: a, item: b}\n  - {kind: a, item: b}', '3:5', /duplicate entry/],
  ['requests:\n  - {kind: a, item: b, for: 2h}', '2:29', /unknown key/],
  [`${HOOK}{url: "http://x", secretFile: /a}`, '2:16', /must be an https URL/],
  [`${HOOK}{url: "https://a:b@x", secretFile: /a}`, '2:16', /without a user, password/],
  [`${HOOK}{url: "https://x", secretFile: a}`, '2:41', /an absolute path/],
  [`${HOOK}{url: "https://x"}`, '2:10', /secretFile: missing/],
];

t.test('an error in requests.yaml has its line and column', (t) => {
  for (const [text, place, message] of FAULTS) {
    const issues: PolicyIssue[] = [];
    readSettings([{ name: 'requests.yaml', text }], [requestsFile], issues);
    const [issue] = issues;
    t.equal(`${issue?.line}:${issue?.column}`, place, text);
    matches(t, issue?.message, message);
  }
  t.end();
});
