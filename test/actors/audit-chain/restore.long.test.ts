import t from 'tap';
import { STORE_TABLES } from '../../fixtures/postgres/backup.js';
import { forwardAcrossRestore } from './fixtures/restored-site.js';

t.test('a database restored with its cursors is forwarded in its restored state', async (t) => {
  // A cursor that was restored with the chain is still valid, so forwarding may just resume.
  await forwardAcrossRestore(t, STORE_TABLES);
});
