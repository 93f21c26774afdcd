/** Replicas forward the audit log while their database is restored to an earlier state. */
import t from 'tap';
import { copyTables, STORE_TABLES } from '../../../fixtures/postgres/backup.js';
import { eventually, type HaloServer } from '../../../fixtures/programs/halo-server.js';
import { act } from '../fixtures/chained-acts.js';
import {
  allDelivered,
  chainOf,
  cursorSaved,
  DELIVERED_WITHIN_MS,
  openSite,
  sinksOf,
} from '../fixtures/forwarding-site.js';

for (const [what, tables] of [
  ['with its cursors', STORE_TABLES],
  ['without its cursors', STORE_TABLES.filter((table) => table !== 'halo_documents')],
] as const) {
  t.test(`a database restored ${what} is forwarded in its restored state`, async (t) => {
    const site = await openSite(t, { leaseTtl: '2s' });
    const { servers, receiver, database } = site;
    const [a, b] = servers as [HaloServer, HaloServer];
    await act(a, 5);
    await allDelivered(t, site, receiver);
    await cursorSaved(a);
    const restore = await copyTables(database, tables);
    await act(a, 90, 100);
    await allDelivered(t, site, receiver);
    await cursorSaved(a);
    const lost = receiver.records.length;
    await restore();
    // Write through both replicas: `a` lost records of its own in the restore, and `b` did not.
    for (const [server, from] of [
      [b, 200],
      [a, 300],
    ] as const) {
      const acts = async (): Promise<boolean> =>
        act(server, 3, from).then(
          () => true,
          () => false,
        );
      await eventually(acts, 30_000, 'the replica has replayed');
      await act(server, 10, from + 10);
    }
    const isDelivered = async (): Promise<boolean> => {
      // Wait until the later events are chained; otherwise there is nothing new to deliver.
      const waiting = await database.sql('SELECT 1 FROM halo_evidence_outbox LIMIT 1');
      const got = new Set(receiver.records.map(({ hash }) => hash));
      return waiting.length === 0 && (await chainOf(site)).every(({ hash }) => got.has(hash));
    };
    await eventually(isDelivered, DELIVERED_WITHIN_MS, 'delivery of the restored chain');
    t.ok((await chainOf(site)).length < lost, 'the new chain is shorter');
    await cursorSaved(a);
    const [status] = await sinksOf(a);
    t.match(status, { lastError: null, lagRecords: 0 });
    // A cursor that was restored with the chain is still valid, so forwarding may just resume.
    if (what === 'without its cursors') t.not(status?.restored, null, 'the restore is reported');
  });
}
