/**
 * `halo policy test`: decides the example requests in `tests.yaml` as a server that enforces the
 * policy would. An example is a hook's tool call on an imaginary device, or a plain action. Nothing
 * is run.
 */

import { array, define, type Infer, object, optional, refine } from 'superstruct';
import type { Decide } from '#actors/decisions/contract.js';
import { Evaluation, normalizeCall } from '#actors/decisions/evaluation.js';
import { evaluateActions } from '#actors/decisions/hooks/evaluation.js';
import { DecisionsState } from '#actors/decisions/state.js';
import { teamsOf } from '#actors/directory/teams.js';
import type { JsonObject } from '#audit/format/canonical-json.js';
import { modelDenial } from '#client/admissions/model-lists.js';
import { COMMAND_BYTES_MAX, type LocalCall, UnusableCall } from '#coding-agents/hooks/actions.js';
import type { Loss } from '#coding-agents/hooks/files.js';
import { assumedRepositories } from '#coding-agents/hooks/git.js';
import { isRooted, resolvePath } from '#coding-agents/hooks/paths.js';
import { isWithin } from '#coding-agents/hooks/places.js';
import {
  type LocalResult,
  localRequest,
  RESULTS,
  resultOf,
  strictest,
  withArgumentFacts,
} from '#coding-agents/hooks/requests.js';
import { builtInCall, mcpCall } from '#coding-agents/hooks/tool-calls.js';
import { CODING_AGENTS, isCodingAgent } from '#coding-agents/names.js';
import { PRODUCTS } from '#coding-agents/registry/product.js';
import { loadConfigFile, USAGE_ERRORS } from '#command-line/files/config-file.js';
import type { CommandOutput } from '#command-line/program/command.js';
import { printable } from '#command-line/program/console.js';
import { modelListsOf, teamsFile } from '#policy/files/teams-file.js';
import type { Policy } from '#policy/policy.js';
import { isAgentType } from '#policy/request/agent-context.js';
import { canonicalHost, isEgress } from '#policy/request/egress.js';
import { entityNamed } from '#policy/request/entity-name.js';
import {
  type CanonicalRequest,
  canonicalRequest,
  type PolicyRequest,
} from '#policy/request/request.js';
import { isModelType } from '#policy/request/resource-aliases.js';
import { canonicalUser, isUserType } from '#policy/request/user-name.js';
import { reported } from '#policy/verdict.js';
import { CodedError } from '#runtime/failure.js';
import { isRecord } from '#runtime/json.js';
import { systemClock } from '#runtime/time/clock.js';
import { instantMs, isInstant } from '#runtime/time/instant.js';
import type { YamlReader } from '#runtime/yaml/yaml-reader.js';
import { flag, name, text, word } from '#runtime/yaml/yaml-values.js';

const long = optional(text(COMMAND_BYTES_MAX));
const json = optional(define<JsonObject>('map', (value) => isRecord(value) || 'must be a map'));
const entity = optional(
  refine(text(1_024), 'entity', (one) => !!entityNamed(one) || 'must have the form Type::id'),
);
const absolute = optional(
  refine(text(1_024), 'path', (one) => isRooted(one) || 'must be an absolute path'),
);
/** Fields that a test can set, and that the top of the file can set for all tests. */
const sharedFields = {
  agent: optional(name),
  user: optional(name),
  /** The entry of `workloads.yaml` whose job runs the hook, instead of a device. */
  workload: optional(name),
  /** That job runs on a runner of its issuer, which is discarded afterward. */
  hostedRunner: optional(flag),
  teams: optional(array(name)),
  posture: optional(word('compliant', 'noncompliant', 'unknown')),
  at: optional(refine(name, 'time', (one) => isInstant(one) || 'must be an RFC 3339 time')),
  home: absolute,
  directory: absolute,
  project: absolute,
  branch: optional(name),
  /** What is selected on the device, unless the command selects something else. */
  kubeContext: optional(name),
  awsProfile: optional(name),
  terraformWorkspace: optional(name),
  /** Files from before the session that Git cannot restore. */
  unsaved: optional(array(text(1_024))),
  uncommitted: optional(
    define<boolean>('flag', (one) => typeof one === 'boolean' || 'must be true or false'),
  ),
};
const KINDS = ['shell', 'powershell', 'read', 'write', 'fetch', 'tool', 'action'] as const;
const example = object({
  ...sharedFields,
  shell: long,
  powershell: long,
  read: long,
  write: long,
  fetch: long,
  tool: long,
  action: optional(name),
  principal: entity,
  resource: entity,
  attrs: json,
  context: json,
  arguments: json,
  expect: word(...RESULTS),
  /** A policy that must be among the reasons. */
  policy: optional(name),
});
const testsFile = object({ ...sharedFields, tests: array(example) });

type Example = Infer<typeof example>;

interface Outcome {
  readonly result: LocalResult;
  readonly reasons: readonly string[];
  readonly request?: PolicyRequest;
}

interface FailedTest extends Omit<Outcome, 'request'> {
  /** Its position in the file, from 1. */
  readonly test: number;
  readonly request: string;
  readonly expected: string;
  readonly decided: string | undefined;
}

/** Runs the tests in the file at `path`, except those whose `policy` is one of `onTrial`. */
export async function testPolicy(
  policy: Policy,
  path: string,
  onTrial: ReadonlySet<string> = new Set(),
): Promise<CommandOutput> {
  const examples = await readExamples(path);
  const isRun = (one: Example): boolean => !onTrial.has(one.policy ?? '');
  const failures = failuresAmong(policy, examples, isRun);
  const lines = failures.flatMap(({ test, request, expected, result, reasons, decided }) => [
    `test ${test}: ${request}`,
    `  expected ${expected}, got ${result} (${reasons.join(', ')})`.concat(
      decided ? ` for ${decided}` : '',
    ),
  ]);
  const passed = examples.filter(isRun).length - failures.length;
  lines.push(`${passed} passed, ${failures.length} failed`);
  return {
    value: { passed, failures },
    text: lines.map((line) => `${printable(line)}\n`).join(''),
    hasFailed: failures.length > 0,
  };
}

export async function failingTests(policy: Policy, path: string): Promise<FailedTest[]> {
  return failuresAmong(policy, await readExamples(path), () => true);
}

function failuresAmong(
  policy: Policy,
  examples: readonly Example[],
  isRun: (one: Example) => boolean,
): FailedTest[] {
  return examples.flatMap((one, index) => {
    if (!isRun(one)) return [];
    const { result, reasons, request } = outcomeOf(policy, one);
    if (result === one.expect && (!one.policy || reasons.includes(one.policy))) return [];
    const decided =
      request && `${request.action} on ${request.resource.type}::${request.resource.id}`;
    const what = KINDS.flatMap((kind) => one[kind] ?? []).join();
    const expected = one.policy ? `${one.expect} (${one.policy})` : one.expect;
    return { test: index + 1, request: what, expected, result, reasons, decided };
  });
}

function readExamples(path: string): Promise<Example[]> {
  return loadConfigFile(path, { parse: parseExamples, errors: USAGE_ERRORS });
}

function parseExamples(yaml: YamlReader): Example[] | undefined {
  const file = yaml.read(testsFile);
  if (file === undefined) return undefined;
  const { tests = [], ...shared } = file;
  if (tests.length === 0) yaml.atPath(['tests'], 'must not be empty');
  for (const [index, one] of tests.entries()) {
    if (KINDS.filter((kind) => one[kind] !== undefined).length !== 1) {
      yaml.atPath(['tests', index], `needs exactly one of ${KINDS.join(', ')}`);
    } else if ((one.action === undefined) !== (one.resource === undefined)) {
      yaml.atPath(['tests', index], 'action and resource go together');
    } else if (!one.action && (one.principal ?? one.attrs ?? one.context) !== undefined) {
      yaml.atPath(['tests', index], 'principal, attrs and context need action');
    }
  }
  const given = (one: Example) => Object.entries(one).filter(([, value]) => value !== undefined);
  return tests.map((one) => ({ ...shared, ...Object.fromEntries(given(one)) }) as Example);
}

/** Turns an example into policy requests, one for each action of a tool call, and decides them. */
function outcomeOf(policy: Policy, testCase: Example): Outcome {
  const { agent = CODING_AGENTS[0], home = '/Users/ann', directory = `${home}/project` } = testCase;
  const principal = entityNamed(testCase.principal ?? '') ?? { type: 'Agent', id: agent };
  try {
    const resource = entityNamed(testCase.resource ?? '');
    if (resource === undefined) {
      const call = callOf(testCase, home, directory);
      const { workload, hostedRunner = false } = testCase;
      const job = workload === undefined ? undefined : { workload, hostedRunner };
      const requests = withArgumentFacts(call.actions, call.arguments).map((action) =>
        localRequest(principal, action, directory, testCase.project, job),
      );
      return decide(policy, testCase, requests, call.arguments);
    }
    const { action = '', attrs = {}, context = {} } = testCase;
    const id = (isEgress(action, resource.type) && canonicalHost(resource.id, 443)) || resource.id;
    const request = { principal, action, resource: { ...resource, id, attrs }, context };
    return decide(policy, testCase, [canonicalRequest(request)], testCase.arguments);
  } catch (error) {
    if (!(error instanceof UnusableCall || error instanceof CodedError)) throw error;
    return { result: 'deny', reasons: [error.message] };
  }
}

/**
 * Builds an example's tool call. Treats every file as absent, except `unsaved`, so the result is
 * the same on every machine.
 */
function callOf(testCase: Example, home: string, directory: string): LocalCall {
  const unsaved = (testCase.unsaved ?? []).map((path) =>
    resolvePath(
      directory,
      path.replace(/^~(?=\/)/, () => home),
    ),
  );
  const workspace = {
    home,
    directory,
    projects: [testCase.project ?? directory],
    job:
      testCase.workload === undefined
        ? undefined
        : {
            variables: {
              RUNNER_TEMP: `${home}/_temp`,
              GITHUB_WORKSPACE: testCase.project ?? directory,
            },
          },
    repositories: assumedRepositories(testCase.uncommitted ?? true, testCase.branch),
    losesWork: (path: string, loss: Loss) =>
      unsaved.some((file) => file === path || (loss === 'tree' && isWithin(file, path))),
    variable: (name: string) => (name === 'AWS_PROFILE' && testCase.awsProfile) || '',
    readText: (path: string) => {
      if (path.endsWith('/.terraform/environment')) return testCase.terraformWorkspace ?? '';
      return path.endsWith('/.kube/config')
        ? JSON.stringify({ 'current-context': testCase.kubeContext })
        : '';
    },
    realPath: (path: string) => path,
    exists: () => false,
  };
  // A write replaces the whole file.
  const call = (kind: 'shell' | 'read' | 'write' | 'fetch', key: string, value: string) =>
    builtInCall({ kind, key }, { [key]: value, content: '' }, workspace);
  if (testCase.shell) return call('shell', 'command', testCase.shell);
  if (testCase.powershell) {
    const tool = { kind: 'shell', key: 'command', language: 'powershell' } as const;
    return builtInCall(tool, { command: testCase.powershell }, workspace);
  }
  if (testCase.read) return call('read', 'file_path', testCase.read);
  if (testCase.write) return call('write', 'file_path', testCase.write);
  if (testCase.fetch) return call('fetch', 'url', testCase.fetch);
  return mcpCall(testCase.tool ?? '', testCase.arguments ?? {}, workspace);
}

/**
 * Evaluates the requests with the server's own code, on empty state: no kills, approvals or
 * mandates. It builds the caller and its teams from the example, and returns the strictest result.
 */
function decide(
  policy: Policy,
  testCase: Example,
  requests: readonly CanonicalRequest[],
  callArguments?: JsonObject,
): Outcome {
  const [request] = requests;
  if (request === undefined) return { result: 'allow', reasons: [] };
  const { type, id } = request.principal;
  const isAgent = isAgentType(type);
  // Without an explicit `user`, an agent that is given as `principal` is a workload and has no
  // user.
  const { workload } = testCase;
  const actingUser = workload
    ? undefined
    : (testCase.user ?? (testCase.principal === undefined ? 'ann' : undefined));
  const user = isUserType(type) ? id : actingUser && canonicalUser(actingUser);
  const agent = { ...(user && { user }), actor: id, actors: [id], depth: 0, scope: [] };
  const state = new DecisionsState();
  const teamsInFile = (member: string | undefined, agents: string[] = []): readonly string[] =>
    teamsOf(policy.settings(teamsFile), state, member, agents);
  const membership = {
    actsFor: isAgent ? user : undefined,
    teams: testCase.teams ?? teamsInFile(user, isAgent ? [id] : []),
    teamsOf: (other: string) => (other === user && testCase.teams) || teamsInFile(other),
  };
  const lists = modelListsOf(policy.settings(teamsFile), membership.teams);
  const unlisted = isModelType(request.resource.type) && modelDenial(lists, request.resource.id);
  if (unlisted) return { result: 'deny', reasons: [unlisted], request };
  const atMs = testCase.at === undefined ? systemClock.wallMs() : instantMs(testCase.at);
  const evaluation = new Evaluation(state, policy, atMs, { membership, posture: testCase.posture });
  const isHook = testCase.action === undefined;
  const hookCaller: Decide['caller'] = workload
    ? { type: 'workload', id: workload, runKey: 'test' }
    : { type: 'device', id: 'test', user: user ?? '' };
  const input: Decide = {
    request,
    caller: isHook ? hookCaller : { type: 'gateway', id: 'test' },
    ...(isAgent && { credential: { caller: {}, agent } }),
    ...(callArguments && { arguments: callArguments }),
  };
  // Only a hook call can prompt its user for confirmation, and not in every coding agent.
  const canConfirm = isHook && !workload && (!isCodingAgent(id) || PRODUCTS[id].canConfirm);
  const hook = isHook ? { requests } : undefined;
  const actions = evaluateActions(normalizeCall(input, policy), evaluation, hook);
  return strictest(
    actions.map(({ input: { request: decided }, verdict }) => ({
      result: resultOf(verdict, canConfirm),
      reasons: reported(verdict).reasons,
      request: decided,
    })),
  );
}
