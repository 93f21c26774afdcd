import { problems } from '#runtime/problem.js';

export const releaseProblems = problems({
  trial_unknown: {
    status: 404,
    title: 'Experiment or rollout not found',
    detail: 'No experiment or rollout has this name.',
    meaning: 'The controller has stored no experiment or rollout with this name.',
    usualCause:
      'A change to `releases.yaml` that has not applied yet, or a release whose ' +
      '`current` never changed.',
  },
  not_waiting: {
    status: 409,
    title: 'Run is not waiting for approval',
    meaning:
      'The named run and step do not await approval. `detail` gives the current state. ' +
      'Nothing was changed.',
    usualCause: 'Another approver was faster, or the run was rolled back or paused meanwhile.',
  },
  trial_inactive: {
    status: 409,
    title: 'Command does not apply in this state',
    meaning:
      'The experiment or rollout is in a state that the command cannot change. `detail` names it.',
    usualCause: 'Pausing a finished rollout, or restarting one whose value is no longer `current`.',
  },
  flag_unknown: {
    status: 404,
    title: 'Flag not found',
    detail: 'No release has this ID.',
    meaning: 'No release has the flag’s key as its ID. OpenFeature clients see `FLAG_NOT_FOUND`.',
    usualCause: 'A misspelled key, or a release that is missing from `releases.yaml`.',
  },
  targeting_key_missing: {
    status: 400,
    title: 'Targeting key is missing',
    detail: 'The context needs a targetingKey: the session or task to assign.',
    meaning:
      'The evaluation context has no `targetingKey`. OpenFeature clients see ' +
      '`TARGETING_KEY_MISSING`.',
    usualCause: 'An OpenFeature client that evaluates a flag without a context.',
  },
});
