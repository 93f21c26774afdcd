/** The rules of the active policy, with the calls that each stopped. Auditors only. */
import type { VNode } from 'preact';
import { useLocation } from 'preact-iso/router';
import { path, withQuery } from '../../api/client.js';
import { mapped } from '../../api/resource.js';
import { type Choices, SelectFilter } from '../../components/filters.js';
import { Badge, Card, Empty, Named, type Tone } from '../../components/layout.js';
import { List, type Sorts, timeOf } from '../../components/list.js';
import type { Column } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { activityHref } from '../activity/feature.js';
import { callsIn, enforced, observed, type Rule, type Stopped, useRules } from './counts.js';

const EFFECTS: Readonly<Record<NonNullable<Rule['effect']>, readonly [string, Tone]>> = {
  forbid: ['Denies', 'danger'],
  approval: ['Needs approval', 'warning'],
  confirm: ['Asks the user', 'warning'],
  permit: ['Permits', 'ok'],
};
const EFFECT_CHOICES: Choices = [
  ['', 'Any'],
  ...Object.entries(EFFECTS).map(([effect, [label]]) => [effect, label] as const),
];
/** The reasons that Halos itself gives for a denial. */
const BUILT_IN = new Map([
  ['no_policy_permits', 'No rule permits the call.'],
  ['no_policy', 'The policy has no rules.'],
  ['request_invalid', 'The call does not fit the policy’s schema.'],
  ['evaluation_failed', 'The policy could not be evaluated.'],
  ['agent_not_personal', 'workloads.yaml does not let the user run this agent.'],
  ['credential', 'The agent’s token was rejected.'],
  ['deprovisioned', 'The user is deprovisioned.'],
  ['approval_denied', 'An approver denied the call.'],
  ['approval_withdrawn', 'The call’s approval was withdrawn.'],
]);
const OUTCOMES: Readonly<Record<Stopped[number]['outcome'], string>> = {
  policy_denied: 'denied',
  approval_pending: 'held for approval',
  confirmation_required: 'to confirm',
  deny: 'denied through the API',
  needs_approval: 'held through the API',
  would_deny: 'to deny',
  would_need_approval: 'to approve',
  would_confirm: 'to confirm',
};

export function noteOf({ id, effect, message }: Rule): string | undefined {
  return effect ? message : (BUILT_IN.get(id) ?? 'The active policy has no rule with this ID.');
}

export function Effect({ rule: { id, effect } }: { readonly rule: Rule }): VNode {
  if (effect === undefined)
    return <Badge>{BUILT_IN.has(id) ? 'Built in' : 'Not a current rule'}</Badge>;
  return <Badge tone={EFFECTS[effect][1]}>{EFFECTS[effect][0]}</Badge>;
}

interface CountsProps {
  readonly of: Stopped;
  readonly rule: string;
  readonly since: string;
}

/** A link to the calls of each outcome. */
export function Counts({ of, rule, since }: CountsProps): VNode {
  if (of.length === 0) return <span class="muted">0</span>;
  const from = localTime(since);
  return (
    <>
      {of.map(({ outcome, calls }) => (
        <div key={outcome}>
          <a class="count" href={callsHref(rule, outcome, from)}>
            {`${calls.toLocaleString('en-US')} ${OUTCOMES[outcome]}`}
          </a>
        </div>
      ))}
    </>
  );
}

/**
 * Returns the URL of a rule's calls. Decisions requested through the API are only in the audit log.
 */
function callsHref(rule: string, outcome: string, from: string): string {
  return outcome === 'deny' || outcome === 'needs_approval'
    ? withQuery('/console/audit', { rule, decision: outcome, from: from.slice(0, 10) })
    : activityHref({ rule, outcome, range: 'custom', from });
}

/** The value of a `datetime-local` field. */
function localTime(at: string): string {
  const date = new Date(at);
  return new Date(date.getTime() - date.getTimezoneOffset() * 60_000).toISOString().slice(0, 16);
}

function lastAtOf({ stopped }: Rule): string | undefined {
  return stopped
    .map(({ lastAt }) => lastAt)
    .sort()
    .at(-1);
}

const SORTS: Sorts<Rule> = {
  Rule: ({ id }) => id,
  Effect: ({ effect }) => effect && EFFECTS[effect][0],
  Stopped: ({ stopped }) => callsIn(enforced(stopped)),
  'Would have stopped': ({ stopped }) => callsIn(observed(stopped)),
  'Last call': (rule) => timeOf(lastAtOf(rule)),
};

function columnsOf(since: string): Column<Rule>[] {
  return [
    [
      'Rule',
      (rule) => (
        <Named sub={noteOf(rule)}>
          {rule.effect ? <a href={path`/console/policy/${rule.id}`}>{rule.id}</a> : rule.id}
        </Named>
      ),
    ],
    ['Effect', (rule) => <Effect rule={rule} />],
    [
      'Stopped',
      ({ id, stopped }) => <Counts of={enforced(stopped)} rule={id} since={since} />,
      'number',
    ],
    [
      'Would have stopped',
      ({ id, stopped }) => <Counts of={observed(stopped)} rule={id} since={since} />,
      'number',
    ],
    ['Last call', (rule) => <Time at={lastAtOf(rule)} absent="—" />],
  ];
}

export function Rules(): VNode {
  const { effect } = useLocation().query;
  const all = useRules();
  const shown = mapped(all, ({ items }) => ({
    items: items
      .filter((rule) => !effect || rule.effect === effect)
      .sort((one, other) => callsIn(other.stopped) - callsIn(one.stopped)),
  }));
  return (
    <Card title="Rules, and the calls that they stopped in the last 7 days">
      <List
        of={shown}
        isFixed
        label="Rules"
        columns={columnsOf(all.data?.since ?? '')}
        keyOf={({ id }) => id}
        sorts={SORTS}
        search={{ placeholder: 'Rule or message', textsOf: (rule) => [rule.id, noteOf(rule)] }}
        filters={<SelectFilter name="effect" label="Effect" choices={EFFECT_CHOICES} />}
        empty={<Empty icon="policy" title={effect ? 'No rule has this effect' : 'No rules'} />}
      />
    </Card>
  );
}
