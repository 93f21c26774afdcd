/** Which failures of the audit chainer are logged. */
import t from 'tap';
import { AuditState } from '#actors/audit-chain/state.js';

t.test('an outage is logged once, and every other new reason again', async (t) => {
  const state = new AuditState();
  t.ok(state.failed('store_unavailable', 'The connection was cut.'));
  t.notOk(state.failed('store_unavailable', 'The connection was refused.'));
  t.equal(state.stopped, 'store_unavailable: The connection was refused.');
  t.ok(state.failed('internal_error', 'One cause.'));
  t.notOk(state.failed('internal_error', 'One cause.'));
  t.ok(state.failed('internal_error', 'Another cause.'));
  t.ok(state.failed('store_unavailable', 'The connection was cut.'));
});
