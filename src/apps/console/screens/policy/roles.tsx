/** The Roles screen, which lists, grants and removes the permanent roles of `roles.yaml`. */

import type { VNode } from 'preact';
import { api } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import type { RoleHolder } from '../../api/types.js';
import { ActionButton, type Field } from '../../components/action.js';
import { Card, Empty, Named, Page } from '../../components/layout.js';
import { List } from '../../components/list.js';
import type { Column } from '../../components/table.js';
import { sentenceCase } from '../../text/format.js';
import { AuditLink } from '../links.js';
import { type Edit, edit } from './edit-flow.js';
import { PendingEdits } from './pending-edits.js';

const FIELDS: readonly Field[] = [
  {
    name: 'role',
    label: 'Role',
    choices: [
      ['viewer', 'Viewer: sees spend and status'],
      ['auditor', 'Auditor: also reads the audit log'],
      ['approver', 'Approver: decides requests'],
      ['admin', 'Admin: can do everything'],
    ],
  },
  {
    name: 'kind',
    label: 'For',
    choices: [
      ['user', 'A user'],
      ['group', 'A group'],
    ],
  },
  { name: 'name', label: 'Name', hint: 'As your identity provider spells it.' },
];

const grant = (): Edit =>
  edit({
    title: 'Grant a role',
    fields: FIELDS,
    change: (values) => ({ role: { action: 'grant', ...values } }),
  });

export const removeRole = (holder: RoleHolder): Edit =>
  edit({
    title: `Remove the role ${holder.role}`,
    target: [holder.name],
    change: () => ({ role: { action: 'remove', ...holder } }),
  });

const COLUMNS: readonly Column<RoleHolder>[] = [
  ['Name', ({ kind, name }) => <Named sub={sentenceCase(kind)}>{name}</Named>],
  ['Role', ({ role }) => sentenceCase(role)],
  [
    'Actions',
    (holder) => (
      <>
        <AuditLink filter={{ target: holder.name, kind: 'config.changed' }}>History</AuditLink>
        <ActionButton needs="admin" action={removeRole(holder)}>
          Remove
        </ActionButton>
      </>
    ),
    'actions',
  ],
];

export function Roles(): VNode {
  return (
    <Page
      title="People"
      lead="The permanent roles in roles.yaml. Temporary ones are under Approvals."
      actions={
        <ActionButton needs="admin" look="primary" action={grant()}>
          Grant a role
        </ActionButton>
      }
    >
      <PendingEdits files={['roles.yaml']} />
      <Card>
        <List
          of={useResource(api('GET /api/v1/roles'))}
          sorts={{ Name: ({ name }) => name, Role: ({ role }) => role }}
          label="Roles"
          columns={COLUMNS}
          keyOf={({ role, kind, name }) => `${role} ${kind} ${name}`}
          empty={<Empty icon="people" title="No one has a role yet" />}
        />
      </Card>
    </Page>
  );
}
