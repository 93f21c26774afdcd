import t from 'tap';
import { STORE_TABLES } from '../../fixtures/postgres/backup.js';
import { forwardAcrossRestore } from './fixtures/restored-site.js';

t.test('a database restored without its cursors is forwarded in its restored state', async (t) => {
  const tables = STORE_TABLES.filter((table) => table !== 'halo_documents');
  t.ok((await forwardAcrossRestore(t, tables))?.restored, 'the restore is reported');
});
