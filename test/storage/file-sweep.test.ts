/** The file backend's scan for expired rows returns to every row. */
import t from 'tap';
import { Tables } from '#storage/file/tables/tables.js';

t.test('a table that keeps growing is still swept from its start', async (t) => {
  const put = {
    documents: (id: string, expiresAtMs: number) => ['d', 'k', id, 1, 'x', expiresAtMs] as const,
    counters: (id: string, expiresAtMs: number) => ['c', id, 1, expiresAtMs] as const,
    kv: (id: string, expiresAtMs: number) => ['k', id, 'x', expiresAtMs] as const,
  };
  for (const [table, operation] of Object.entries(put)) {
    const tables = new Tables();
    let count = 0;
    const grow = () => {
      for (const end = count + 15_000; count < end; count += 1) {
        tables.apply(operation(`live-${count}`, 9));
      }
    };
    tables.apply(operation('first', 5));
    grow();
    t.equal(tables.sweep(10, 0), 0, `${table}: the scan passes the first row while it is live`);
    grow();
    t.equal(tables.sweep(10, 5), 1, `${table}: and returns to it before the newer rows`);
  }
});
