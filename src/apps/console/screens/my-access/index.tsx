/** The self-service portal: a user's own access, devices, budgets and sessions. */

import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { useSession } from '../../api/session.js';
import type { Device, Me, Session } from '../../api/types.js';
import { nowMs } from '../../clock.js';
import { type Action, ActionButton } from '../../components/action.js';
import { Card, Empty, Facts, Named, Notice, Page, Tags } from '../../components/layout.js';
import { usePage } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { View } from '../../components/view.js';
import { counted, duration, sentenceCase } from '../../text/format.js';
import { Calls } from '../activity/index.js';
import { enrollOwn } from '../devices/actions.js';
import { DeviceTable } from '../devices/table.js';
import { OwnPosture } from '../fleet/posture.js';
import { ApiKeys } from '../people/api-keys.js';
import { SESSIONS_CURSOR, SessionTable } from '../people/sessions.js';
import { Usage } from '../spend/usage.js';
import { OwnBudgets, OwnRequests } from './budgets.js';
import { Connections } from './connections.js';
import { LedTeams } from './team.js';

const SIGN_IN_WARNING_MS = 5 * 86_400_000;
const USUAL_SECONDS = [900, 3_600, 14_400, 28_800, 86_400, 604_800];

function requestAccess({ kind, item, seconds: longest }: Me['requestable'][number]): Action {
  const lengths = [...USUAL_SECONDS.filter((seconds) => seconds < longest), longest];
  const choices = lengths.map((seconds) => [String(seconds), duration(seconds)] as const);
  return {
    title: 'Request access',
    verb: 'Send request',
    target: [item, sentenceCase(kind)],
    fields: [
      { name: 'reason', label: 'Reason', hint: 'Approvers see this.' },
      {
        name: 'seconds',
        label: 'Duration',
        hint: 'Counted from the approval.',
        choices,
        initial: String(Math.min(3_600, longest)),
      },
    ],
    request: ({ reason, seconds }) => ({
      method: 'POST',
      url: '/requests',
      body: { kind, item, reason, seconds: Number(seconds) },
    }),
    done: `Requested ${item}`,
    result: () => (
      <p>It applies as soon as an approver accepts it. This page updates automatically.</p>
    ),
  };
}

function Catalog({ me: { requestable, grants } }: { readonly me: Me }): VNode {
  const isAdmin = useSession().may('admin');
  return (
    <Card title="Request access" note="Temporary, and approved by someone else.">
      {requestable.length === 0 && (
        <Empty title="No temporary access is offered">
          {isAdmin ? 'List' : 'An administrator lists'} what is available in{' '}
          <code>requests.yaml</code>.
        </Empty>
      )}
      <ul class="list">
        {requestable.map((offer) => {
          const { kind, item, seconds } = offer;
          const isHeld = grants.some((grant) => grant.kind === kind && grant.item === item);
          return (
            <li key={`${kind}/${item}`}>
              <Named sub={`${sentenceCase(kind)}, for up to ${duration(seconds)}`}>{item}</Named>
              <ActionButton
                action={requestAccess(offer)}
                blocked={isHeld && 'You already have this access.'}
              >
                Request
              </ActionButton>
            </li>
          );
        })}
      </ul>
    </Card>
  );
}

function whyNotEnroll(
  { allowed, reason, maxDevices = 0 }: Me['enrollment'],
  isAdmin: boolean,
): string | undefined {
  if (allowed) return undefined;
  if (reason === 'limit_reached')
    return `You have reached the limit of ${counted(maxDevices, 'device')}. Revoke one first.`;
  const cause =
    reason === 'not_in_group'
      ? 'Your groups may not enroll devices.'
      : 'Self-enrollment is turned off.';
  const advice = isAdmin
    ? 'As an administrator, you can enroll one under Devices, or allow this in portal.yaml.'
    : 'Ask an administrator for an enrollment token.';
  return `${cause} ${advice}`;
}

function SignInDue({ me: { signInDueAt, enrollment } }: { readonly me: Me }): VNode | null {
  if (signInDueAt === undefined || enrollment.devices === 0) return null;
  const leftMs = Date.parse(signInDueAt) - nowMs();
  if (leftMs > SIGN_IN_WARNING_MS) return null;
  return (
    <Notice
      tone="warning"
      title={`Your devices ${leftMs > 0 ? 'will soon need' : 'need'} a new sign-in`}
    >
      It is due <Time at={signInDueAt} />.{' '}
      <a href="/auth/login?return=/console/me" target="_top">
        Sign in again
      </a>{' '}
      to renew all of them.
    </Notice>
  );
}

function Portal({ me }: { readonly me: Me }): VNode {
  const user = me.name;
  const devices = usePage<Device>('/me/devices');
  const sessions = usePage<Session>('/sessions', { user }, SESSIONS_CURSOR);
  const { maxDevices, devices: enrolled } = me.enrollment;
  const blocked = whyNotEnroll(me.enrollment, useSession().may('admin'));
  // Decided once, so that the card does not move while its first device enrolls.
  const [isNew] = useState(enrolled === 0);
  const deviceCard = (
    <Card
      title="My devices"
      note={blocked ?? `${enrolled} of ${maxDevices} enrolled`}
      actions={
        <ActionButton look="primary" blocked={blocked} action={enrollOwn}>
          Enroll a device
        </ActionButton>
      }
    >
      <DeviceTable
        of={devices}
        whose="own"
        empty={
          <Empty icon="device" title="No devices yet">
            Enroll the computer that runs your agents.
          </Empty>
        }
      />
    </Card>
  );
  return (
    <>
      {isNew && deviceCard}
      <SignInDue me={me} />
      <OwnPosture />
      <LedTeams me={me} />
      <div class="columns">
        <Catalog me={me} />
        <OwnBudgets me={me} />
      </div>
      <Usage scope={{ filter: {}, isOwn: true }} by="model" />
      <OwnRequests user={user} />
      {!isNew && deviceCard}
      <Connections user={user} />
      <ApiKeys user={user} title="My API keys" />
      <Card title="My sessions">
        <SessionTable of={sessions} />
      </Card>
    </>
  );
}

export function MyAccess(): VNode {
  const { me } = useSession();
  return (
    <Page title="My access" lead="Your spend, remaining budget, devices and temporary access.">
      <Card>
        <View of={me}>
          {({ kind, name, groups, roles, permanentRoles }) => (
            <div class="pad">
              <Facts
                of={{
                  [kind === 'user' ? 'Signed in as' : 'Admin token']: name,
                  Groups: kind === 'user' && <Tags names={groups} />,
                  Roles: (
                    <Tags
                      names={roles.map((role) =>
                        permanentRoles.includes(role) ? role : `${role} (temporary)`,
                      )}
                    />
                  ),
                }}
              />
            </div>
          )}
        </View>
      </Card>
      {me.data?.kind === 'user' ? (
        <Portal me={me.data} />
      ) : (
        <Card>
          <Empty icon="key" title="An admin token has no devices or requests">
            Sign in as a user to use the portal.
          </Empty>
        </Card>
      )}
    </Page>
  );
}

export function OwnCalls(): VNode {
  return <Calls isOwn />;
}

export { BudgetsScreen } from './budgets.js';
export { ConnectionsScreen } from './connections.js';
export { ConfirmCall, WaitingCalls } from './stopped-calls.js';
export { LedTeamScreen } from './team.js';
