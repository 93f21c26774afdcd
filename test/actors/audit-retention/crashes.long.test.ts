/** A kill -9 at each step of retention loses no record, with one server or two replicas. */
import { readdirSync } from 'node:fs';
import t from 'tap';
import { matches } from '../../fixtures/match.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { RetentionSite, WITHIN_MS } from './fixtures/retention-site.js';

const WRITING = ['draft begun', 'draft verified', 'event committed', 'archive named'];
/** On PostgreSQL, the removal is one statement, and a kill at “archive named” precedes it. */
const STEPS = { file: [...WRITING, 'event chained', 'segment removed'], postgres: WRITING };
const DELETING = ['deletion chained', 'archive deleted'];

for (const [backend, steps] of Object.entries(STEPS)) {
  t.test(`${backend}: the log verifies after a kill at each step`, async (t) => {
    const site = await RetentionSite.open(t, backend);
    const first = await site.start([]);
    const acts = [await site.act(first)];
    // With PostgreSQL, a second replica keeps serving and writing.
    const other = backend === 'postgres' ? first : undefined;
    if (other === undefined) await site.stop();
    for (const step of steps) {
      const server = site.spawn(site.archiving, step);
      if (other) acts.push(await site.act(other));
      await server.ended();
      t.equal(await server.stop(), 'SIGKILL', `killed at: ${step}`);
      matches(t, await site.verify(), { status: 'verified', pinned: true }, `verifies: ${step}`);
    }

    const servers = [await site.start(), ...(other ? [await site.start()] : [])];
    for (const server of servers) acts.push(await site.act(server));
    for (const { ref } of acts) await site.untilArchived(servers[0] ?? first, ref);
    if (other) {
      const { json } = await other.admin('GET', '/api/v1/leases');
      t.equal(json.items.filter((one: any) => one.lease === 'audit-archive').length, 1);
    }
    await site.stop();
    const lines = site.archives().flatMap((name) => site.archivedText(name).split('\n'));
    const counts = acts.map(({ mark }) => lines.filter((line) => line.includes(mark)).length);
    t.strictSame(counts, Array(acts.length).fill(1), 'each event is archived exactly once');
    t.strictSame(
      readdirSync(site.archiveDir).filter((name) => name.includes('replaced')),
      [],
    );
    matches(t, await site.verify(), { status: 'verified' });

    const deleting = [...site.archiving, '--audit-delete-after', '1s'];
    for (const step of DELETING) {
      const server = site.spawn(deleting, step);
      await server.ended();
      t.equal(await server.stop(), 'SIGKILL', `killed at: ${step}`);
      matches(t, await site.verify('--skip-removed'), { status: 'verified' }, `verifies: ${step}`);
    }
    matches(t, await site.verify(), { status: 'incomplete' }, 'deleted records are missed');
    const old = site.archives();
    const server = await site.start(deleting);
    const isDeleted = () => !site.archives().some((name) => old.includes(name));
    await eventually(isDeleted, WITHIN_MS, 'the deletion');
    t.match(await site.untilArchived(server, '0'), /retention has since deleted/);
  });
}
