/** The demo's banner, and the links that a user requests. */
import t from 'tap';
import { bannerText, requestedLinkText } from '#apps/demo/banner.js';
import { SIGN_INS } from '#apps/demo/people.js';

const links = Object.fromEntries(SIGN_INS.map(({ role }) => [role, `link-of-${role}`]));
const facts = { url: 'http://127.0.0.1:8080', links, envFile: 'env', hook: 'a hook' };
const rolesIn = (text: string) => text.match(/(?<=link-of-)\w+/g);

t.test('a terminal gets only the admin’s link, and a script gets all', async (t) => {
  t.strictSame(rolesIn(bannerText({ ...facts, isInteractive: true })), ['admin']);
  t.equal(rolesIn(bannerText({ ...facts, isInteractive: false }))?.length, SIGN_INS.length);
});

t.test('a typed role gets its link, Enter the admin’s, and anything else the roles', async (t) => {
  t.strictSame(rolesIn(requestedLinkText(' Auditor ', links)), ['auditor']);
  t.strictSame(rolesIn(requestedLinkText('', links)), ['admin']);
  t.match(requestedLinkText('constructor', links), /approver, auditor, viewer, employee/);
});
