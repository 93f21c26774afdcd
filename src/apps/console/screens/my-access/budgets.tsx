/** The budgets that charge the signed-in user, and the ways to get more. */

import type { VNode } from 'preact';
import { api } from '../../api/client.js';
import { useSession } from '../../api/session.js';
import type { Me } from '../../api/types.js';
import { type Action, ActionButton, type Field } from '../../components/action.js';
import { Card, Empty, Page } from '../../components/layout.js';
import { usePage } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { View } from '../../components/view.js';
import { amount, duration } from '../../text/format.js';
import { REQUESTS_CURSOR, RequestTable } from '../approvals/requests.js';
import { amountField, perPeriod, typedAmount } from '../budgets/amount-field.js';
import { Meter } from '../budgets/meter.js';
import { Difference } from '../spend/difference.js';

type Usage = Me['budgets'][number];

const CAP_SECONDS = [3_600, 14_400, 43_200, 86_400, 259_200];

function ownAmount({ budget }: Usage, label: string, start: string): Field {
  const { unit } = budget;
  return amountField(unit, {
    name: 'amount',
    label,
    hint: unit === 'microusd' ? 'In US dollars.' : `In ${unit}.`,
    allows: 'more than zero',
    sentence: (words) => `${start} ${perPeriod(words, budget)}.`,
  });
}

function askForMore(usage: Usage): Action {
  const { budget, subject, used, limit } = usage;
  const { name, unit, leadsMayAdd } = budget;
  return {
    title: 'Ask for more',
    verb: 'Send request',
    target: [name, `${amount(used, unit)} of ${amount(limit, unit)} used by ${subject}`],
    effect:
      leadsMayAdd === undefined
        ? 'Another user with the admin role decides. The higher limit lasts until the period ends.'
        : `A lead of your team can add up to ${amount(leadsMayAdd, unit)} per period, and an ` +
          'administrator more. The higher limit lasts until the period ends.',
    fields: [
      ownAmount(usage, 'Amount to add', 'The limit would rise by'),
      { name: 'reason', label: 'Reason' },
    ],
    request: (values) =>
      api('POST /api/v1/me/budgets/{name}/requests', {
        path: { name },
        body: {
          subject,
          amount: typedAmount(values['amount'], unit),
          reason: values['reason'] ?? '',
        },
      }),
    done: `Requested more in ${name}`,
  };
}

function changeCap(usage: Usage): Action {
  const { name, unit } = usage.budget;
  const choices = CAP_SECONDS.map((seconds) => [String(seconds), duration(seconds)] as const);
  return {
    title: 'Change my cap',
    verb: 'Change cap',
    target: [name, `Now ${amount(usage.limit, unit)} per prompt`],
    effect: 'For a long task. Your other budgets still apply.',
    fields: [
      ownAmount(usage, 'Cap per prompt', 'The cap will be'),
      { name: 'seconds', label: 'Duration', choices, initial: '43200' },
    ],
    request: (values) =>
      api('POST /api/v1/me/budgets/{name}/cap', {
        path: { name },
        body: {
          limit: typedAmount(values['amount'], unit),
          seconds: Number(values['seconds']),
        },
      }),
    done: 'Changed your cap',
  };
}

function Cap({ usage }: { readonly usage: Usage }): VNode {
  return (
    <div class="pad">
      <div class="spread">
        <p>
          <strong>{amount(usage.limit, usage.budget.unit)}</strong>{' '}
          <span class="muted">per prompt; your next message continues a stopped one</span>
        </p>
        <ActionButton action={changeCap(usage)} />
      </div>
    </div>
  );
}

/** `isOwn`: the budget charges the signed-in user, who can therefore ask for more. */
export function Allowance({
  usage,
  isOwn,
}: {
  readonly usage: Usage;
  readonly isOwn?: boolean;
}): VNode {
  const { budget, subject, remaining, resetAt } = usage;
  const isPersonal = budget.subjects === 'user';
  const owner = budget.per === 'all' ? 'all callers' : `${budget.per} ${subject}`;
  return (
    <div class="pad">
      <div class="spread">
        <p>
          <strong class="figure">{amount(remaining, budget.unit)}</strong>{' '}
          <span class="muted">
            left {!isPersonal && `for ${owner} `}in budget “{budget.name}”
            {budget.models && `, on ${budget.models.join(', ')}`}
          </span>
        </p>
        {isOwn && <ActionButton action={askForMore(usage)}>Ask for more</ActionButton>}
      </div>
      <Meter of={usage} unit={budget.unit} alertAt={budget.alertAt} />
      {isPersonal && <Difference budget={budget} usage={usage} />}
      {resetAt && (
        <p>
          Resets <Time at={resetAt} />
        </p>
      )}
    </div>
  );
}

/** The budget with the least left of its limit comes first, because it blocks first. */
export function OwnBudgets({ me: { budgets } }: { readonly me: Me }): VNode {
  const shareLeft = ({ remaining, limit }: Usage): number => remaining / (limit || 1);
  const caps = budgets.filter(({ budget }) => budget.per === 'prompt');
  const others = budgets.filter((one) => !caps.includes(one));
  return (
    <Card title="My budgets">
      {budgets.length === 0 && <Empty title="No budget applies to you" />}
      {others
        .sort((one, other) => shareLeft(one) - shareLeft(other))
        .map((usage) => (
          <Allowance key={`${usage.budget.name} ${usage.subject}`} usage={usage} isOwn />
        ))}
      {caps.map((usage) => (
        <Cap key={usage.budget.name} usage={usage} />
      ))}
    </Card>
  );
}

export function OwnRequests({ user }: { readonly user: string }): VNode {
  const requests = usePage(api('GET /api/v1/requests', { query: { user } }), REQUESTS_CURSOR);
  return (
    <Card title="My requests">
      <RequestTable
        of={requests}
        isOfOneUser
        empty={<Empty title="You have not requested anything" />}
      />
    </Card>
  );
}

/** Denials and warnings link here. */
export function BudgetsScreen(): VNode {
  const { me, user } = useSession();
  return (
    <Page
      title="Budgets"
      lead="A call needs capacity in each budget that covers its model."
      back={['My access', '/console/me']}
    >
      <View of={me}>{(data) => <OwnBudgets me={data} />}</View>
      {user !== undefined && <OwnRequests user={user} />}
    </Page>
  );
}
