/** The self-service portal: a user's own access, devices, budgets and sessions. */

import type { ComponentProps, VNode } from 'preact';
import { useState } from 'preact/hooks';
import { DAY_MS } from '#runtime/time/units.js';
import { api } from '../../api/client.js';
import { useSession } from '../../api/session.js';
import type { Me } from '../../api/types.js';
import { nowMs } from '../../clock.js';
import { ActionButton } from '../../components/action.js';
import { Card, Empty, Facts, Notice, Page, Tags } from '../../components/layout.js';
import { PageTabs } from '../../components/page-tabs.js';
import { usePage } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { View } from '../../components/view.js';
import { lazyCard } from '../../lazy-card.js';
import { counted } from '../../text/format.js';
import type { ApiKeys } from '../api-keys/list.js';
import { enrollOwn } from '../devices/actions.js';
import { DeviceTable } from '../devices/table.js';
import type { OwnFindings, OwnSecrets } from '../findings/index.js';
import { LazyLimits } from '../limits/lazy-limits.js';
import { SESSIONS_CURSOR, SessionTable } from '../people/sessions.js';
import { LazyUsage } from '../spend/lazy-usage.js';
import { OwnRequests, PendingRequests } from './budgets.js';
import { Connections } from './connections.js';
import { Catalog } from './offers.js';
import { LedTeams } from './team.js';

const SIGN_IN_WARNING_MS = 5 * DAY_MS;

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

function SignInDue({ me: { signInDueAt } }: { readonly me: Me }): VNode | null {
  if (signInDueAt === undefined) return null;
  const leftMs = Date.parse(signInDueAt) - nowMs();
  if (leftMs > SIGN_IN_WARNING_MS) return null;
  return (
    <Notice
      tone="warning"
      title={`Your devices and API keys ${leftMs > 0 ? 'will soon need' : 'need'} a new sign-in`}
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
  const devices = usePage(api('GET /api/v1/me/devices'));
  const sessions = usePage(api('GET /api/v1/sessions', { query: { user } }), SESSIONS_CURSOR);
  const { maxDevices, devices: enrolled } = me.enrollment;
  const blocked = whyNotEnroll(me.enrollment, useSession().may('admin'));
  // A user without devices sees the card first. That is decided once, so that the card does not
  // move while the first device enrolls.
  const [isNew] = useState(enrolled === 0 && me.enrollment.allowed);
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
      <LazyFindings user={user} />
      <SignInDue me={me} />
      <PendingRequests user={user} />
      <LazyPosture />
      <PageTabs
        of={{
          Limits: (
            <>
              <LedTeams me={me} />
              <LazyLimits />
            </>
          ),
          Spend: <LazyUsage scope={{ filter: {}, isOwn: true }} by="model" />,
          'Devices and keys': (
            <>
              {!isNew && deviceCard}
              <LazyApiKeys user={user} title="My API keys" />
              <Connections user={user} />
              <Card title="My sessions">
                <SessionTable of={sessions} />
              </Card>
            </>
          ),
          Requests: (
            <>
              <Catalog me={me} />
              <OwnRequests user={user} />
              <LazyApprovals />
            </>
          ),
          Secrets: <LazySecrets user={user} />,
        }}
      />
    </>
  );
}

export function MyAccess(): VNode {
  const { me } = useSession();
  return (
    <Page title="My access">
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

export { BudgetsScreen } from './budgets.js';
export { ConnectionsScreen } from './connections.js';
export { LedTeamScreen } from './team.js';

const LazyApiKeys = lazyCard<ComponentProps<typeof ApiKeys>>('api-keys', 'ApiKeys');

const LazyApprovals = lazyCard('stopped-calls', 'OwnApprovals');

const LazyPosture = lazyCard('fleet', 'OwnPosture');

const LazyFindings = lazyCard<ComponentProps<typeof OwnFindings>>('findings', 'OwnFindings');

const LazySecrets = lazyCard<ComponentProps<typeof OwnSecrets>>('findings', 'OwnSecrets');
