/** The table of a user's browser sessions, on their page and in My access. */

import type { VNode } from 'preact';
import { api } from '../../api/client.js';
import type { Resource } from '../../api/resource.js';
import type { Session } from '../../api/types.js';
import { type Action, ActionButton } from '../../components/action.js';
import { Badge, Empty, Tags } from '../../components/layout.js';
import { List, timeOf } from '../../components/list.js';
import type { Column, Listed } from '../../components/table.js';
import { Time } from '../../components/time.js';

export const SESSIONS_CURSOR = 'sessions-cursor';

const end = ({ id, user, current }: Session): Action => ({
  title: 'End this session',
  verb: 'End session',
  isDestructive: true,
  target: [user, id],
  effect: current ? 'This signs you out of this browser.' : 'That browser must sign in again.',
  request: () => api('POST /api/v1/sessions/revoke', { body: { sessionId: id } }),
  done: `Ended a session of ${user}`,
});

const COLUMNS: readonly Column<Session>[] = [
  ['Signed in', ({ signedInAt }) => <Time at={signedInAt} />],
  [
    'Last used',
    ({ current, lastUsedAt }) =>
      current ? <Badge tone="info">This browser</Badge> : <Time at={lastUsedAt} />,
  ],
  ['Roles', ({ roles }) => <Tags names={roles} />],
  ['Expires', ({ expiresAt }) => <Time at={expiresAt} />],
  ['Actions', (session) => <ActionButton action={end(session)} />, 'actions'],
];

/**
 * Lists sessions. The End button needs no role, as a user who may list a session may also end it.
 */
export function SessionTable({ of }: { readonly of: Resource<Listed<Session>> }): VNode {
  return (
    <List
      of={of}
      sorts={{
        'Signed in': ({ signedInAt }) => timeOf(signedInAt),
        'Last used': ({ lastUsedAt }) => timeOf(lastUsedAt),
        Expires: ({ expiresAt }) => timeOf(expiresAt),
      }}
      label="Sessions"
      cursor={SESSIONS_CURSOR}
      columns={COLUMNS}
      keyOf={({ id }) => id}
      empty={<Empty title="Not signed in anywhere" />}
    />
  );
}
