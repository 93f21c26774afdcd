/**
 * Lets users connect and disconnect their own accounts at MCP servers. Halos keeps the tokens, so
 * that their agents can use those servers on their behalf.
 */

import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { useLocation } from 'preact-iso/router';
import { type ApiError, api, asApiError, mutate } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import { useSession } from '../../api/session.js';
import type { Connection } from '../../api/types.js';
import { type Action, ActionButton } from '../../components/action.js';
import { Badge, Card, Empty, Named, Notice, Page, type Tone } from '../../components/layout.js';
import { Time } from '../../components/time.js';
import { ErrorDetail, View } from '../../components/view.js';

const NOTE = 'Your agents use these MCP servers as you. Your tokens never reach your devices.';

const STATUSES: Readonly<Record<Connection['status'], readonly [Tone, string]>> = {
  connected: ['ok', 'Connected'],
  none: ['neutral', 'Not connected'],
  ended: ['warning', 'Ended'],
  retired: ['neutral', 'No longer offered'],
};

const RENEWAL_REJECTED: readonly [Tone, string] = ['warning', 'Renewal rejected'];

const disconnect = (user: string, { server, host }: Connection): Action<{ revoked: boolean }> => ({
  title: 'Disconnect this server',
  verb: 'Disconnect',
  isDestructive: true,
  target: [server, host],
  effect: 'Halos deletes your tokens, and your agents cannot use it until you connect again.',
  request: () =>
    api('DELETE /api/v1/users/{user}/connections/{server}', { path: { user, server } }),
  done: `Disconnected ${server}`,
  result: ({ revoked }) =>
    !revoked && <p>{host} did not confirm a revocation. You can remove Halos in its settings.</p>,
});

interface ListProps {
  readonly user: string;
  readonly items: readonly Connection[];
}

function List({ user, items }: ListProps): VNode {
  const [busy, setBusy] = useState<string>();
  const [error, setError] = useState<ApiError>();
  const connect = async (server: string): Promise<void> => {
    if (busy !== undefined) return;
    setBusy(server);
    setError(undefined);
    try {
      const request = api('POST /api/v1/me/connections/{server}', { path: { server } });
      location.assign((await mutate(request)).data.url);
    } catch (cause) {
      setError(asApiError(cause));
    }
    setBusy(undefined);
  };
  return (
    <>
      {error && (
        <div class="pad" role="alert">
          <Notice tone="danger" title={error.message}>
            <ErrorDetail error={error} />
          </Notice>
        </div>
      )}
      <ul class="list">
        {items.map((connection) => {
          const { server, host, status, connectedAt, renewalError } = connection;
          const [tone, label] = renewalError ? RENEWAL_REJECTED : STATUSES[status];
          const isConnected = status === 'connected';
          const since = isConnected && connectedAt && (
            <>
              , connected <Time at={connectedAt} />
            </>
          );
          const verb = isConnected || renewalError ? 'Connect again' : 'Connect';
          return (
            <li key={server}>
              <Named sub={[host, since, renewalError && `: ${renewalError}`]}>
                {server} <Badge tone={tone}>{label}</Badge>
              </Named>
              <span class="row">
                {status !== 'retired' && (
                  <button
                    type="button"
                    class={isConnected ? undefined : 'primary'}
                    aria-disabled={busy !== undefined}
                    onClick={() => void connect(server)}
                  >
                    {busy === server ? 'Working…' : verb}
                  </button>
                )}
                {status !== 'none' && <ActionButton action={disconnect(user, connection)} />}
              </span>
            </li>
          );
        })}
      </ul>
    </>
  );
}

/** A section of My access. It is absent while no server needs a login. */
export function Connections({ user }: { readonly user: string }): VNode | null {
  const items = useResource(api('GET /api/v1/me/connections')).data?.items ?? [];
  if (items.length === 0) return null;
  return (
    <Card title="Connections" note={NOTE}>
      <List user={user} items={items} />
    </Card>
  );
}

/**
 * The Connections screen. Agents and `halod connect` link to it, and a connected user returns here.
 */
export function ConnectionsScreen(): VNode {
  const { user } = useSession();
  const wanted = useLocation().query['server'];
  const all = useResource(user ? api('GET /api/v1/me/connections') : undefined);
  const named = all.data?.items.find(({ server }) => server === wanted);
  return (
    <Page title="Connections" lead={NOTE} back={['My access', '/console/me']}>
      {named?.status === 'connected' && (
        <Notice tone="ok" title={`${named.server} is connected`}>
          Return to your agent. If the tools do not appear there, restart it.
        </Notice>
      )}
      <Card>
        {user === undefined ? (
          <Empty icon="key" title="An admin token has no connections">
            Sign in as a user to connect.
          </Empty>
        ) : (
          <View of={all}>
            {({ items }) =>
              items.length === 0 ? (
                <Empty title="No MCP server needs your login">
                  Such servers are listed in the policy directory’s <code>connections.yaml</code>.
                </Empty>
              ) : (
                <List user={user} items={named ? [named] : items} />
              )
            }
          </View>
        )}
      </Card>
    </Page>
  );
}
