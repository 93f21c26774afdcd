/**
 * The routes that give gateways the releases' values, and let operators read and steer experiments
 * and rollouts. Both kinds of trial have the same routes.
 */

import { array, optional } from 'superstruct';
import { asAdmin, defineRoute, type RouteContext } from '#http/routes/route.js';
import { fields, nameWithText } from '#http/schema/schema.js';
import { describe } from '#runtime/failure.js';
import { type Command, releases, type TrialDetails, type TrialKind } from './contract.js';
import { killRuns, runsToKill } from './jobs.js';
import { ofrepRoutes } from './ofrep-routes.js';
import { releaseProblems } from './problems.js';
import { releaseConfig, TRIAL_KINDS, trial, trialDetails } from './schemas.js';

const { trial_unknown, not_waiting, trial_inactive } = releaseProblems;
const byName = fields({ name: trial.schema.name });
const reason = nameWithText('Recorded in the history and the audit log.');
const updated = [{ status: 200, description: 'The state after the command.', body: trialDetails }];

const listReleases = defineRoute({
  operationId: 'listReleases',
  summary: 'Get the values, shares, salts and runs that gateways assign units with',
  method: 'GET',
  path: '/api/v1/releases',
  callers: ['gateway', 'viewer'],
  isFrequent: true,
  answers: [
    { status: 200, description: 'All releases.', body: fields({ items: array(releaseConfig) }) },
  ],
  caching: 'private-entity-tag',
  handle: async (_call, { ask }) => ({
    status: 200,
    info: { items: await ask(releases).configs() },
  }),
});

const COMMANDS = {
  pause: 'Freeze the share and the timer; automatic rollback stays on',
  resume: 'Continue after a pause',
  restart: 'Start again with a new run, also after a rollback',
  rollback: 'Kill the candidate immediately and return all traffic to the stable value',
} as const;

async function execute(
  { ask, log }: RouteContext,
  command: Omit<Command, 'release'>,
): Promise<TrialDetails> {
  const name = { kind: command.kind, name: command.name };
  const { release } = await ask(releases).get(name);
  const { trial } = await ask(releases).command({ ...command, release });
  if (command.command === 'rollback') {
    // The leader repeats these kills until they succeed, but there may be no leader right now.
    await killRuns({ ask, log }, runsToKill(trial), command.by).catch((error: unknown) => {
      log.warn({ ...name, error: describe(error) }, 'Failed to kill a run that was rolled back.');
    });
  }
  return ask(releases).get(name);
}

function readRoutes(kind: TrialKind, title: string) {
  return [
    defineRoute({
      operationId: `list${title}s`,
      summary: `List ${kind}s by name`,
      method: 'GET',
      path: `/api/v1/${kind}s`,
      callers: ['viewer'],
      answers: [
        { status: 200, description: `All ${kind}s.`, body: fields({ items: array(trial) }) },
      ],
      caching: 'private-entity-tag',
      handle: async (_call, { ask }) => ({
        status: 200,
        info: { items: await ask(releases).list(kind) },
      }),
    }),
    defineRoute({
      operationId: `get${title}`,
      summary: `Get one ${kind} with its intervals and history`,
      method: 'GET',
      path: `/api/v1/${kind}s/{name}`,
      callers: ['viewer'],
      pathParameters: byName,
      answers: [{ status: 200, description: `The ${kind}.`, body: trialDetails }],
      problems: [trial_unknown],
      caching: 'private-entity-tag',
      handle: async ({ path }, { ask }) => ({
        status: 200,
        info: await ask(releases).get({ kind, ...path }),
      }),
    }),
  ];
}

function commandRoutes(kind: TrialKind, title: string) {
  const approve = defineRoute({
    operationId: `approve${title}`,
    summary:
      kind === 'rollout' ? 'Advance a waiting rollout by one step' : 'Promote a waiting experiment',
    method: 'POST',
    path: `/api/v1/${kind}s/{name}/approve`,
    callers: ['approver'],
    repeat: 'safe',
    fencing: 'grant',
    pathParameters: byName,
    body: {
      struct: fields({
        run: trial.schema.run,
        step: optional(trial.schema.step),
        reason: optional(reason),
      }),
      example: { run: 'run_0190a1b2-c3d4-7e5f-8a9b-0c1d2e3f4a5b', step: 1 },
    },
    answers: updated,
    problems: [trial_unknown, not_waiting],
    handle: async (call, context) => ({
      status: 200,
      info: await execute(context, {
        kind,
        command: 'approve',
        ...call.path,
        ...call.body,
        ...asAdmin(call),
      }),
    }),
  });
  const others = (Object.keys(COMMANDS) as (keyof typeof COMMANDS)[]).map((command) =>
    defineRoute({
      operationId: `${command}${title}`,
      summary: `${title}: ${COMMANDS[command].toLowerCase()}`,
      method: 'POST',
      path: `/api/v1/${kind}s/{name}/${command}`,
      callers: ['admin'],
      repeat: 'safe',
      fencing: command === 'pause' || command === 'rollback' ? 'removal' : 'grant',
      versionedAs: kind,
      pathParameters: byName,
      body: {
        struct: fields({ reason }),
        example: { reason: 'Customers report wrong summaries.' },
      },
      answers: updated,
      problems: [trial_unknown, trial_inactive],
      handle: async (call, context) => ({
        status: 200,
        info: await execute(context, {
          kind,
          command,
          ...call.path,
          ...call.body,
          ...asAdmin(call),
        }),
      }),
    }),
  );
  return [approve, ...others];
}

export const releaseRoutes = [
  listReleases,
  ...ofrepRoutes,
  ...TRIAL_KINDS.flatMap((kind) => {
    const title = kind === 'rollout' ? 'Rollout' : 'Experiment';
    return [...readRoutes(kind, title), ...commandRoutes(kind, title)];
  }),
];
