/**
 * The Releases screens. An experiment or a rollout (both called a trial) gives a share of traffic
 * to a candidate, such as a new model, and compares it with the current value. These screens show
 * each trial's metrics and history, and let a user approve, pause or roll it back.
 */

import type { VNode } from 'preact';
import { api } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import type { Trial, TrialDetails } from '../../api/types.js';
import { type Action, ActionButton, REASON } from '../../components/action.js';
import {
  Badge,
  Card,
  Empty,
  Facts,
  Named,
  Notice,
  Page,
  type Tone,
} from '../../components/layout.js';
import { List } from '../../components/list.js';
import { type Column, Rows } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { View } from '../../components/view.js';
import type { Params } from '../../feature.js';
import { sentenceCase } from '../../text/format.js';
import { audienceOf, ProfileStage } from '../fleet/profile-stage.js';
import { useProfiles } from '../fleet/profiles.js';
import { hrefOf } from './feature.js';
import { PullRequest } from './pull-request.js';

type Interval = TrialDetails['intervals'][number];

const TONES: Readonly<Record<string, Tone>> = {
  running: 'info',
  waiting: 'warning',
  promoted: 'ok',
  completed: 'ok',
  rolled_back: 'danger',
  acceptable: 'ok',
  worse: 'danger',
};
const COMMANDS = {
  approve: ['Approve', 'Advances a rollout by one step, or promotes an experiment.'],
  pause: ['Pause', 'Freezes the share and the timer. Automatic rollback stays on.'],
  resume: ['Resume', 'The timer continues where it stopped.'],
  restart: ['Restart', 'The candidate gets traffic in a new run.'],
  rollback: ['Roll back', 'Kills the candidate now. All traffic gets the stable value.'],
} as const;
/** The commands that are offered in each state of a trial. */
const AVAILABLE: Readonly<Record<string, readonly (keyof typeof COMMANDS)[]>> = {
  running: ['pause', 'restart', 'rollback'],
  waiting: ['approve', 'pause', 'rollback'],
  paused: ['resume', 'restart', 'rollback'],
  promoted: ['restart', 'rollback'],
  completed: ['rollback'],
  rolled_back: ['restart'],
};

const number = (value: number): string => String(Number(value.toPrecision(3)));
const percent = (share: number): string => `${number(share * 100)}%`;
const words = (code: string): string => sentenceCase(code.replace(/[_-]/g, ' '));
const badge = (code: string): VNode => <Badge tone={TONES[code] ?? 'neutral'}>{words(code)}</Badge>;

function action({ kind, name, run, step }: Trial, command: keyof typeof COMMANDS): Action {
  const [verb, effect] = COMMANDS[command];
  return {
    title: `${verb} this ${kind}`,
    verb,
    effect,
    isDestructive: command === 'rollback',
    target: [name, run],
    fields: [REASON],
    request: ({ reason = '' }) =>
      command === 'approve'
        ? api(`POST /api/v1/${kind}s/{name}/approve`, {
            path: { name },
            body: { run, step, reason },
          })
        : api(`POST /api/v1/${kind}s/{name}/${command}`, { path: { name }, body: { reason } }),
    done: `Updated ${name}`,
  };
}

/** Draws the interval of a metric's increase as a bar, against zero and the dashed tolerance. */
function Plot({ of: { metric, low, high, tolerance } }: { readonly of: Interval }): VNode {
  const from = Math.min(low, 0);
  const to = Math.max(high, tolerance);
  const x = (value: number): number => 8 + (224 * (value - from)) / (to - from);
  const label =
    `${metric}: increase from ${number(low)} to ${number(high)}, allowed ` + `${number(tolerance)}`;
  return (
    <svg role="img" aria-label={label} class="plot" width="240" height="28" viewBox="0 0 240 28">
      <path d={`M${x(0)} 2v24`} stroke="currentColor" opacity="0.4" />
      <path
        d={`M${x(low)} 14H${x(high)}`}
        stroke="currentColor"
        stroke-width="8"
        stroke-linecap="round"
        opacity="0.6"
      />
      <path
        d={`M${x(tolerance)} 0v28`}
        stroke="currentColor"
        stroke-width="2"
        stroke-dasharray="4 2"
      />
    </svg>
  );
}

const TRIALS: readonly Column<Trial>[] = [
  [
    'Name',
    ({ kind, name, release }) => (
      <Named sub={release}>
        <a href={hrefOf(kind, name)}>{name}</a>
      </Named>
    ),
  ],
  ['State', ({ state }) => badge(state)],
  [
    'Candidate',
    ({ current, candidate }) => <Named sub={`Instead of ${current}`}>{candidate}</Named>,
  ],
  ['Share', ({ share }) => percent(share), 'number'],
  [
    'Verdict',
    ({ verdict }) =>
      verdict ? <Named sub={verdict.problems?.[0]}>{words(verdict.reason)}</Named> : '—',
  ],
  ['Pull request', ({ pullRequest }) => (pullRequest ? <PullRequest of={pullRequest} /> : '—')],
];
const INTERVALS: readonly Column<Interval>[] = [
  ['Metric', ({ metric }) => metric],
  ['Current', ({ current }) => number(current), 'number'],
  ['Candidate', ({ candidate }) => number(candidate), 'number'],
  [
    'Increase',
    (one) => (
      <Named sub={`${number(one.low)} to ${number(one.high)}`}>
        <Plot of={one} />
      </Named>
    ),
  ],
  ['Allowed', ({ tolerance }) => number(tolerance), 'number'],
  ['Status', ({ status }) => badge(status)],
];
const HISTORY: readonly Column<TrialDetails['history'][number]>[] = [
  ['Time', ({ at }) => <Time at={at} />],
  ['Event', ({ event, reason }) => <Named sub={reason}>{words(event)}</Named>],
  ['Candidate', ({ candidate, share }) => `${candidate} at ${percent(share)}`],
  ['By', ({ by }) => by],
];

function TrialTable({ kind }: { readonly kind: Trial['kind'] }): VNode {
  const label = sentenceCase(`${kind}s`);
  const empty = (
    <Empty icon="chart" title={`No ${kind}s`}>
      They are defined in releases.yaml.
    </Empty>
  );
  return (
    <Card title={label}>
      <List
        of={useResource(api(`GET /api/v1/${kind}s`))}
        cursor={`${kind}s-cursor`}
        sorts={{
          Name: ({ name }) => name,
          State: ({ state }) => state,
          Share: ({ share }) => share,
        }}
        search={{
          placeholder: 'Name or candidate',
          textsOf: ({ name, release, candidate }) => [name, release, candidate],
        }}
        label={label}
        columns={TRIALS}
        keyOf={({ name }) => name}
        empty={empty}
      />
    </Card>
  );
}

export function ReleaseList(): VNode {
  return (
    <Page
      title="Releases"
      lead="Try a model or prompt on a share of traffic. Regressions are rolled back automatically."
    >
      <TrialTable kind="experiment" />
      <TrialTable kind="rollout" />
    </Page>
  );
}

/** Explains why an active run has no verdict yet, or is waiting for approval. */
function Notices({ trial: { state, reason, verdict } }: { readonly trial: Trial }): VNode | null {
  if (!['running', 'waiting', 'paused'].includes(state)) return null;
  const isWaiting = state === 'waiting';
  const title = isWaiting ? reason : verdict?.explanation && words(verdict.reason);
  const tone = isWaiting || verdict?.reason === 'probably_worse' ? 'warning' : 'info';
  return (
    <>
      {verdict?.problems?.map((problem) => (
        <Notice key={problem} tone="warning">
          {problem}
        </Notice>
      ))}
      {title && (
        <Notice tone={tone} title={title}>
          {verdict?.explanation}
        </Notice>
      )}
    </>
  );
}

function Metrics({ intervals }: { readonly intervals: readonly Interval[] }): VNode {
  return (
    <Card
      title="Metrics"
      note="A bar entirely right of the dashed line, the allowed increase, causes a rollback."
    >
      {intervals.length === 0 ? (
        <Empty title="Not enough data yet">
          Intervals need 20 or more sessions or devices in each arm.
        </Empty>
      ) : (
        <Rows label="Metrics" columns={INTERVALS} keyOf={({ metric }) => metric} rows={intervals} />
      )}
    </Card>
  );
}

function Details({ trial }: { readonly trial: TrialDetails }): VNode {
  const { verdict, pullRequest, intervals } = trial;
  const staged = useProfiles()?.stage;
  const stage = staged?.release === trial.release && staged.kind === trial.kind && staged;
  const audience = stage ? `for ${audienceOf(stage)}` : `at ${percent(trial.share)}`;
  const facts = {
    Release: trial.release,
    Current: trial.current,
    Candidate: `${trial.candidate} ${audience}`,
    Step: trial.kind === 'rollout' && `${trial.step} of ${trial.steps}`,
    Requests:
      !stage &&
      verdict &&
      `${verdict.requests.current} current, ${verdict.requests.candidate} candidate`,
    Reason: trial.state !== 'waiting' && trial.reason,
    'Pull request': pullRequest && <PullRequest of={pullRequest} />,
    Run: <code>{trial.run}</code>,
  };
  return (
    <>
      <Notices trial={trial} />
      <Card>
        <div class="pad">
          <Facts of={facts} />
        </div>
      </Card>
      {stage ? <ProfileStage of={stage} /> : <Metrics intervals={intervals} />}
      <Card title="History">
        <Rows
          label="History"
          columns={HISTORY}
          keyOf={({ hash }) => hash}
          rows={[...trial.history].reverse()}
        />
      </Card>
    </>
  );
}

function trialScreen(kind: Trial['kind']): (props: { readonly params: Params }) => VNode {
  return function TrialScreen({ params: { name = '' } }) {
    const resource = useResource(api(`GET /api/v1/${kind}s/{name}`, { path: { name } }));
    const { data } = resource;
    const actions =
      data &&
      AVAILABLE[data.state]?.map((command) => (
        <ActionButton
          key={command}
          needs={command === 'approve' ? 'approver' : 'admin'}
          action={action(data, command)}
        />
      ));
    return (
      <Page
        title={name}
        back={['Releases', '/console/releases']}
        badge={data && badge(data.state)}
        actions={actions}
      >
        <View of={resource}>{(trial) => <Details trial={trial} />}</View>
      </Page>
    );
  };
}

export const OneExperiment = trialScreen('experiment');
export const OneRollout = trialScreen('rollout');
