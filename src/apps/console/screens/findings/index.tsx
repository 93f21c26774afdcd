/**
 * The Secret findings screen. A finding is a secret that a gateway saw in a model call: it either
 * reached the provider and must be rotated, or the gateway hid it. A value that is no secret can be
 * marked as harmless.
 */

import type { VNode } from 'preact';
import { api } from '../../api/client.js';
import { useSession } from '../../api/session.js';
import type { Finding } from '../../api/types.js';
import { type Action, ActionButton, type Field, type Values } from '../../components/action.js';
import { Card, Empty, Named, Page } from '../../components/layout.js';
import { List, timeOf, useList } from '../../components/list.js';
import type { Column } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { UserLink } from '../links.js';

const ADVICE = 'A model provider has received each of these. Rotate it, then close it.';
const HARMLESS_EFFECT = 'Gateways send a harmless value to providers, and do not report it.';
const MORE = 'Later findings were not recorded, because the list was full';

function providersText({ provider, otherProviders = [] }: Finding): string {
  return [provider, ...otherProviders].join(', ');
}

function sourceText({ tool = 'a tool', place }: Finding): string {
  return place === undefined ? tool : `${tool} (${place})`;
}

/** Only an administrator can choose, and only for a harmless value. */
function scopeField(isAdmin: boolean): Field {
  return {
    name: 'scope',
    label: 'Harmless in',
    choices: ({ resolution = 'harmless' }) =>
      isAdmin && resolution === 'harmless'
        ? [
            ['own', 'This user’s calls'],
            ['everyone', 'Everyone’s calls'],
          ]
        : [],
  };
}

function closeRequest({ id }: Finding, { resolution = 'harmless', scope }: Values) {
  const everyone = (resolution === 'harmless' && scope === 'everyone') || undefined;
  const body = { resolution, everyone };
  return api('POST /api/v1/secret-findings/{id}/close', { path: { id }, body });
}

function close(finding: Finding, isAdmin: boolean): Action {
  return {
    title: 'Close this finding',
    verb: 'Close finding',
    target: [finding.kind, `From ${sourceText(finding)} to ${providersText(finding)}`],
    effect:
      'Halos rotates nothing itself, and does not report this secret of this user again. ' +
      HARMLESS_EFFECT,
    fields: [
      {
        name: 'resolution',
        label: 'Resolution',
        hint: 'Saved in the audit log.',
        mustChoose: true,
        choices: [
          ['', 'Choose one'],
          ['rotated', 'Rotated: the secret no longer works'],
          ['harmless', 'Harmless: it never gave access to anything'],
        ],
      },
      scopeField(isAdmin),
    ],
    request: (values) => closeRequest(finding, values),
    done: ({ resolution }) => `Closed the finding as ${resolution}`,
  };
}

function markHarmless(finding: Finding, isAdmin: boolean): Action {
  return {
    title: 'Mark this value as harmless',
    verb: 'Mark as harmless',
    target: [finding.kind, `From ${sourceText(finding)}`],
    effect: `${HARMLESS_EFFECT} Mark only a value that gives access to nothing, such as a fixture.`,
    fields: [scopeField(isAdmin)],
    request: (values) => closeRequest(finding, values),
    done: 'Marked the value as harmless',
  };
}

function unmark(finding: Finding): Action {
  const scope = finding.harmless?.everyone ? 'everyone' : (finding.user ?? finding.agent);
  return {
    title: 'Remove the mark',
    verb: 'Remove mark',
    target: [finding.kind, `From ${sourceText(finding)}, marked for ${scope}`],
    effect:
      'Gateways hide and report this value again. A provider may have received it, so its ' +
      'finding is opened.',
    request: () =>
      api('DELETE /api/v1/secret-findings/{id}/harmless', { path: { id: finding.id } }),
    done: 'Removed the mark',
  };
}

/** The button of a finding in one of the three lists. */
function FindingAction(props: { readonly finding: Finding; readonly isHidden?: boolean }) {
  const { finding, isHidden } = props;
  const isAdmin = useSession().may('admin');
  if (finding.harmless === undefined) {
    return <ActionButton action={(isHidden ? markHarmless : close)(finding, isAdmin)} />;
  }
  return isAdmin || !finding.harmless.everyone ? <ActionButton action={unmark(finding)} /> : null;
}

const SECRET: Column<Finding> = [
  'Secret',
  ({ kind, hasMore }) => <Named sub={hasMore && MORE}>{kind}</Named>,
];
const USER: Column<Finding> = ['User', ({ user }) => user && <UserLink user={user} />];
const SOURCE: Column<Finding> = ['Source', ({ tool, place }) => <Named sub={place}>{tool}</Named>];
const ACTIONS: Column<Finding> = [
  'Actions',
  (finding) => <FindingAction finding={finding} />,
  'actions',
];
const ORIGIN: readonly Column<Finding>[] = [
  ['Agent', ({ agent, session }) => <Named sub={session}>{agent ?? 'An application'}</Named>],
  SOURCE,
];
const FOUND: Column<Finding> = ['Found', ({ foundAt }) => <Time at={foundAt} />];
const DETAILS: readonly Column<Finding>[] = [
  ...ORIGIN,
  ['Provider', providersText],
  FOUND,
  ACTIONS,
];

const HIDDEN: readonly Column<Finding>[] = [
  ...ORIGIN,
  FOUND,
  ['Actions', (finding) => <FindingAction finding={finding} isHidden />, 'actions'],
];
const HARMLESS: readonly Column<Finding>[] = [
  SOURCE,
  [
    'Harmless in',
    ({ harmless }) => (harmless?.everyone ? 'Everyone’s calls' : 'This user’s calls'),
  ],
  [
    'Marked',
    ({ harmless }) =>
      harmless && (
        <Named sub={harmless.markedBy}>
          <Time at={harmless.markedAt} />
        </Named>
      ),
  ],
  ACTIONS,
];
const SEARCH = {
  placeholder: 'Secret, file, user or agent',
  textsOf: ({ kind, place, user, agent }: Finding) => [kind, place, user, agent],
};
const byAge = (one: Finding, other: Finding) => other.foundAt.localeCompare(one.foundAt);
const CARDS = {
  open: ['Secrets to rotate', ADVICE, DETAILS],
  hidden: ['Hidden secrets', 'A gateway replaced each of these, so none needs rotation.', HIDDEN],
  harmless: ['Harmless values', HARMLESS_EFFECT, HARMLESS],
} as const;

/** Lists the findings in one state. Without `empty`, the card is absent while there is none. */
function FindingsCard(props: {
  readonly state: keyof typeof CARDS;
  readonly user?: string;
  readonly empty?: VNode;
}): VNode | null {
  const { state, user, empty = null } = props;
  const [title, note, details] = CARDS[state];
  const cursor = `${state}-findings-cursor` as const;
  const list = useList(api('GET /api/v1/secret-findings', { query: { state, user } }), cursor);
  const { data } = list;
  const newestFirst = data && { ...list, data: { ...data, items: data.items.toSorted(byAge) } };
  if (empty === null && !list.data?.items.length) return null;
  return (
    <Card title={title} note={note}>
      <List
        of={newestFirst ?? list}
        label={title}
        cursor={cursor}
        search={state === 'open' ? undefined : SEARCH}
        columns={[SECRET, ...(user === undefined ? [USER] : []), ...details]}
        keyOf={({ id }) => id}
        empty={empty}
      />
    </Card>
  );
}

/** A section at the top of My access. */
export function OwnFindings({ user }: { readonly user: string }): VNode {
  return <FindingsCard state="open" user={user} />;
}

/** The tab of My access with the secrets that need no action. */
export function OwnSecrets({ user }: { readonly user: string }): VNode {
  const none = <Empty icon="lock" title="No secret has been hidden from your agents" />;
  return (
    <>
      <FindingsCard state="hidden" user={user} empty={none} />
      <FindingsCard state="harmless" user={user} />
    </>
  );
}

export function Findings(): VNode {
  return (
    <Page title="Secret findings">
      <Card title="Secrets to rotate" note={ADVICE}>
        <List
          of={useList(api('GET /api/v1/secret-findings'))}
          sorts={{ User: ({ user }) => user, Found: ({ foundAt }) => timeOf(foundAt) }}
          search={SEARCH}
          label="Open findings"
          columns={[SECRET, USER, ...DETAILS]}
          keyOf={({ id }) => id}
          empty={
            <Empty icon="lock" title="No open findings">
              A gateway looks for secrets only with <code>secretNotices: true</code>.
            </Empty>
          }
        />
      </Card>
      <FindingsCard state="harmless" />
      <FindingsCard state="hidden" />
    </Page>
  );
}
