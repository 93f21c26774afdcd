/** A team's lead reaches every figure of that team, and none of another. */
import t from 'tap';
import { DIMENSIONS } from '#actors/calls/records/call-store.js';
import { signIn } from './fixtures/portal.js';
import { MEMBERS, startTwoTeams } from './fixtures/two-teams.js';

const FILTERS = [
  '',
  'user=blue-1',
  'user=blue-2',
  'without=team',
  'without=team,user',
  'month=this',
  'days=400',
  'top=1',
  ...['agent', 'key', 'model', 'provider', 'tier'].map((name) => `${name}=blue`),
];
const OTHER_TEAMS = ['', 'team=', 'team=blue', 'team=RED', 'team=red,blue', 'without=team'];

for (const backend of ['file', 'postgres']) {
  t.test(`no filter or grouping shows another team, with ${backend}`, async (t) => {
    const { server } = await startTwoTeams(t, backend);
    const lea = await signIn(server, 'lea');
    const own = (await lea('GET', '/me/team/spend?team=red&by=user&month=this')).json;
    t.strictSame(own.items.map(({ user }: any) => user).sort(), MEMBERS);
    const leaks: string[] = [];
    for (const filter of FILTERS) {
      for (const by of ['day,user', ...DIMENSIONS]) {
        const query = `team=red&by=${by}&${filter}`;
        const { text, json } = await lea('GET', `/me/team/spend?${query}`);
        if (text.includes('blue') || json.total.microusd > MEMBERS.length) leaks.push(query);
      }
    }
    t.strictSame(leaks, []);
    t.equal((await server.admin('GET', '/api/v1/seat-usage?team=blue')).json.total.calls, 1);
    for (const filter of ['', 'user=blue-1']) {
      t.equal((await lea('GET', `/me/team/seat-usage?team=red&${filter}`)).json.total.calls, 0);
    }
    for (const report of ['spend', 'seat-usage']) {
      for (const query of [...OTHER_TEAMS, 'team=red&team=blue', 'team=blue&team=red']) {
        const { status } = await lea('GET', `/me/team/${report}?${query}`);
        t.ok([400, 403, 422].includes(status), `${report}?${query}: ${status}`);
      }
      t.equal((await lea('GET', `/${report}?team=red`)).status, 403);
    }
    t.match((await lea('GET', '/me/team/spend?team=blue')).json.detail, /^teams\.yaml does not/);
    t.equal((await lea('GET', '/api-keys?with=usage&user=blue-1')).status, 403);
  });
}
