/** One API key's page, and what other screens load from this folder. */
import type { ComponentProps, VNode } from 'preact';
import { api } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import { useSession } from '../../api/session.js';
import type { ApiKey, Catalog } from '../../api/types.js';
import { ActionButton } from '../../components/action.js';
import { Card, Empty, Facts, Notice, Page } from '../../components/layout.js';
import { Time } from '../../components/time.js';
import { View } from '../../components/view.js';
import type { Params } from '../../feature.js';
import { lazyCard } from '../../lazy-card.js';
import { period } from '../../text/format.js';
import { Activity } from '../audit/activity.js';
import { override } from '../budgets/actions.js';
import { explain } from '../budgets/explain.js';
import { Meter } from '../budgets/meter.js';
import { UserLink } from '../links.js';
import type { LimitsCard } from '../models/limits-card.js';
import { DailySpend } from '../spend/chart.js';
import { REPORT_POLL_MS } from '../spend/report.js';
import { change, revoke, rotate } from './actions.js';
import { KeyStatus, LastUsed, reachOf } from './status.js';

export { AllApiKeys, ApiKeys } from './list.js';

const LazyLimits = lazyCard<ComponentProps<typeof LimitsCard>>('models', 'LimitsCard');

/** Whether an application still has to get the newest secret. */
function SecretNotices({ of: { needsSecret, lastRejectedAt, oldSecret } }: { of: ApiKey }): VNode {
  return (
    <>
      {needsSecret && (
        <Notice tone="warning" title="A restore has lost this key’s newest secret. Rotate it." />
      )}
      {lastRejectedAt && (
        <Notice tone="warning" title="An application still sends an expired secret">
          Its last call was rejected <Time at={lastRejectedAt} />.
        </Notice>
      )}
      {oldSecret && (
        <Notice
          tone={oldSecret.lastUsedAt ? 'warning' : 'info'}
          title={`The old secret is ${oldSecret.lastUsedAt ? 'still in use' : 'unused'}`}
        >
          It stops working <Time at={oldSecret.expiresAt} />.{' '}
          {oldSecret.lastUsedAt && (
            <>
              Its last call was <Time at={oldSecret.lastUsedAt} />.
            </>
          )}
        </Notice>
      )}
    </>
  );
}

function Summary({ of, catalogs }: { of: ApiKey; catalogs: readonly Catalog[] }): VNode {
  return (
    <div class="pad">
      <SecretNotices of={of} />
      <Facts
        of={{
          Owner: <UserLink user={of.user} />,
          'Can call': reachOf(of, catalogs),
          Expires: <Time at={of.expiresAt} />,
          'Last used': <LastUsed on={of.lastUsedOn} />,
          Created: <Time at={of.createdAt} />,
          'Created by': of.createdBy,
          'Last rotated': of.rotatedAt && <Time at={of.rotatedAt} />,
          'Device posture': of.postureExempt && 'Exempt',
          ID: <code>{of.id}</code>,
        }}
      />
    </div>
  );
}

function KeyLimit({ of: { id, budget } }: { readonly of: ApiKey }): VNode {
  const { may } = useSession();
  const url = budget && may('viewer') ? explain(budget.name, id) : undefined;
  const subject = useResource(url).data;
  if (budget === undefined) {
    return (
      <Card title="The key’s own limit">
        <Empty title="No budget limits single keys">
          Its owner’s budgets still apply.{' '}
          {may('admin') && <a href="/console/budgets">Create a budget for each API key</a>}
        </Empty>
      </Card>
    );
  }
  return (
    <Card
      title="The key’s own limit"
      note={`In the budget “${budget.name}”, ${period(budget.period)}.`}
      actions={
        subject && (
          <ActionButton needs="admin" action={override(subject.budget, subject)}>
            Change the limit
          </ActionButton>
        )
      }
    >
      <div class="pad">
        <Meter of={subject ?? budget} unit="microusd" />
      </div>
    </Card>
  );
}

export function OneApiKey({ params: { id = '' } }: { readonly params: Params }): VNode {
  const session = useSession();
  const isViewer = session.may('viewer');
  const url = api('GET /api/v1/api-keys', { query: { search: id, with: 'usage' } });
  const found = useResource(url, REPORT_POLL_MS);
  const catalogs = useResource(api('GET /api/v1/catalog'), 0).data?.items ?? [];
  const key = found.data?.items.find((one) => one.id === id);
  const needs = key?.user === session.user ? undefined : 'admin';
  const missing = (
    <Empty icon="key" title="No working API key has this ID">
      A revoked key has no page, and an expired key keeps its page for 30 days.
    </Empty>
  );
  return (
    <Page
      title={key?.name ?? 'API key'}
      back={isViewer ? ['API keys', '/console/api-keys'] : ['My access', '/console/me']}
      badge={key && <KeyStatus of={key} />}
      actions={
        key && (
          <>
            <ActionButton needs={needs} action={change(key, catalogs)} />
            <ActionButton needs={needs} action={rotate(key, catalogs)} />
            <ActionButton needs={needs} action={revoke(key)} />
          </>
        )
      }
    >
      <Card>
        <View of={found} isFixed>
          {() => (key ? <Summary of={key} catalogs={catalogs} /> : missing)}
        </View>
      </Card>
      {key && <KeyLimit of={key} />}
      {key && isViewer && <LazyLimits apiKey={id} />}
      {found.data && (key || isViewer) && (
        <Card title="Spend by model">
          <DailySpend scope={{ filter: { key: id }, isOwn: !isViewer }} by="model" />
        </Card>
      )}
      <Activity title="Recorded changes" filter={{ target: id }} />
    </Page>
  );
}
