/** The API's schemas for releases, their experiments and rollouts, verdicts and histories. */

import { array, enums, optional } from 'superstruct';
import { pullRequest } from '#delivery/pull-requests/proposal.js';
import {
  count,
  fields,
  finiteNumber,
  name,
  opaque,
  share,
  time,
  yesOrNo,
} from '#http/schema/schema.js';

/** A trial is an experiment or a rollout. */
export const TRIAL_KINDS = ['experiment', 'rollout'] as const;

/** The states of a trial (see `lifecycle.ts`). The first three have an active run. */
const TRIAL_STATES = [
  'running',
  'waiting',
  'paused',
  'suspended',
  'promoted',
  'completed',
  'rolled_back',
  'canceled',
] as const;

const TRIAL_EVENTS = [
  'started',
  'waiting',
  'approved',
  'paused',
  'resumed',
  'restarted',
  'suspended',
  'promoted',
  'rolled-back',
  'canceled',
] as const;

const run = name('The ID of the measurement period.');
const stable = name('The stable value.');
const candidate = name('The value being tried.');
const candidateShare = share('The share of units that get the candidate.');
const step = count('The rollout step, from 1. Always 1 for an experiment.');
const explanation = opaque(2_048, 'Why it happened.');

/** What a gateway needs to assign units. */
export const releaseConfig = fields({
  id: name('The release ID.'),
  current: stable,
  salt: name('Hashed with each unit.'),
  force: array(fields({ value: name('The forced value.'), units: array(opaque(256, 'A unit.')) })),
  run: optional(run),
  kind: optional(enums(TRIAL_KINDS)),
  candidate: optional(candidate),
  share: optional(candidateShare),
  metrics: optional(array(name('A metric that every report must include.'))),
  killed: optional(yesOrNo('The run is on the kill list, so every unit gets the stable value.')),
});

/** The confidence interval of one metric's increase, from the current value to the candidate. */
export const interval = fields({
  metric: name('The metric name.'),
  current: finiteNumber('The mean of the current arm.'),
  candidate: finiteNumber('The mean of the candidate arm.'),
  low: finiteNumber('The lower bound of the increase.'),
  high: finiteNumber('The upper bound of the increase.'),
  tolerance: finiteNumber('The allowed increase, in the metric’s unit.'),
  status: enums(['worse', 'acceptable', 'undecided']),
});

export const verdict = fields({
  action: enums(['rollback', 'hold', 'promote']),
  reason: enums([
    'ratio_low',
    'insufficient_data',
    'metric_worse',
    'ratio_high',
    'undecided',
    'acceptable',
    'candidate_failing',
    'probably_worse',
  ]),
  requests: fields({
    current: finiteNumber('Requests reported.'),
    candidate: finiteNumber('Requests reported.'),
  }),
  ratio: enums(['unknown', 'ok', 'low', 'high']),
  explanation: optional(opaque(2_048, 'The reason in plain words, and the traffic still needed.')),
  problems: optional(array(opaque(2_048, 'Why a gateway does not take part in the run.'))),
});

export const historyEntry = fields({
  seq: count('The position in the history, from 0.'),
  at: time('When it happened.'),
  event: enums(TRIAL_EVENTS),
  name: name('The experiment or rollout.'),
  run,
  step,
  share: candidateShare,
  current: stable,
  candidate,
  by: name('A user, an admin token or `server`.'),
  reason: optional(explanation),
  prevHash: name('The hash of the previous entry.'),
  hash: name('SHA-256 over the other fields.'),
});

export const trial = fields({
  name: name('The experiment’s name. A rollout has the ID of its release.'),
  kind: enums(TRIAL_KINDS),
  release: name('The release ID.'),
  run,
  state: enums(TRIAL_STATES),
  current: name('The value that the candidate is compared with.'),
  candidate,
  share: candidateShare,
  step,
  steps: count('The number of steps.'),
  since: time('When it entered this state.'),
  reason: optional(explanation),
  verdict: optional(verdict),
  pullRequest: optional(pullRequest),
});

/** A trial with the intervals of its latest verdict, and its history, oldest first. */
export const trialDetails = fields({
  ...trial.schema,
  intervals: array(interval),
  history: array(historyEntry),
});
