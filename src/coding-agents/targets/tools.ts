/**
 * The known cloud and cluster tools, such as `kubectl` and `terraform`: where each finds its target
 * (the cluster, account or workspace that it acts on), and which of its verbs only read.
 */

import type { Target } from '../hooks/facts.js';
import type { Text } from '../hooks/files.js';
import { operandsOf, wordSet } from './options.js';

/** A kind of target that a device selects for its commands, such as the Kubernetes context. */
export type Source = Target | 'namespace' | 'gcloudProject';

export interface Tool {
  readonly sources: readonly Source[];
  /** Further options that name a target. */
  readonly options: readonly string[];
  /** The words that can precede its verb. `*` is any one word. */
  readonly groups: ReadonlySet<string>;
  /** Its own verbs that change nothing at the target, in addition to the usual ones. */
  readonly reads: ReadonlySet<string>;
}

export interface Invocation {
  readonly program: string;
  readonly args: readonly Text[];
}

function tool(sources: readonly Source[], { options = '', groups = '', reads = '' } = {}): Tool {
  const own = options.split(' ').filter(Boolean);
  return { sources, options: own, groups: wordSet(groups), reads: wordSet(reads) };
}

const CLUSTER = ['kubeContext', 'namespace'] as const;
const KUBECTL = tool(CLUSTER, {
  groups: 'auth rollout adm argo rollouts',
  reads: `top explain events wait cluster-info api-resources api-versions kustomize port-forward
    can-i node-logs config ctx ns project projects plugin krew`,
});
const TERRAFORM = tool(['awsProfile', 'terraformWorkspace'], {
  options: '-var-file --var-file',
  groups: 'state workspace run run-all hcl',
  reads: 'output fmt hclfmt graph providers console pull select',
});
const CDK = tool(['awsProfile'], { reads: 'synth synthesize doctor context docs metadata' });
const SERVERLESS = tool(['awsProfile'], {
  options: '--stage -s',
  reads: 'print package metrics',
});

const TOOLS = new Map<string, Tool>([
  ...['kubectl', 'oc', 'kubecolor'].map((name) => [name, KUBECTL] as const),
  ['stern', tool(CLUSTER)],
  ['flux', tool(CLUSTER, { reads: 'check events trace export stats build' })],
  ['velero', tool(CLUSTER, { groups: '*' })],
  ['argocd', tool([], { options: '--server', groups: '*', reads: 'manifests resources wait' })],
  [
    'helm',
    tool(CLUSTER, {
      groups: 'registry secrets',
      reads: 'repo dependency dep plugin pull fetch package create verify env',
    }),
  ],
  ['helmfile', tool(CLUSTER, { options: '-e --environment', reads: 'build deps repos fetch' })],
  ['skaffold', tool(CLUSTER, { options: '-p --profile', reads: 'diagnose config' })],
  ['aws', tool(['awsProfile'])],
  ...['cdk', 'aws-cdk'].map((name) => [name, CDK] as const),
  ['sam', tool(['awsProfile'], { options: '--config-env', reads: 'build traces' })],
  ['eksctl', tool(['awsProfile'], { groups: 'utils', reads: 'write-kubeconfig' })],
  ['eb', tool(['awsProfile'], { reads: 'health events use' })],
  ...['serverless', 'sls', 'sst'].map((name) => [name, SERVERLESS] as const),
  ...['terraform', 'tofu'].map((name) => [name, TERRAFORM] as const),
  ['terragrunt', { ...TERRAFORM, sources: ['awsProfile'] }],
  [
    'pulumi',
    tool(['awsProfile'], { options: '--stack -s', groups: 'stack', reads: 'output select about' }),
  ],
  ['gcloud', tool(['gcloudProject'], { reads: 'auth config components topic' })],
  [
    'gsutil',
    tool(['gcloudProject'], {
      groups: 'acl defacl iam cors label lifecycle logging notification retention versioning web',
      reads: 'cat du stat hash signurl config',
    }),
  ],
  ['bq', tool(['gcloudProject'], { reads: 'head' })],
  ['az', tool([], { options: '--subscription -g --resource-group', reads: 'config extension' })],
]);

/** Programs that run a package's program, or a script of the project, by its name. */
export const PACKAGE_RUNNERS = wordSet('npm pnpm yarn bun uvx pipx pdm hatch mise composer');
const RUNNER_VERBS = wordSet('run run-script exec dlx x workspace');
const RUNNER_OPTIONS = wordSet('-C -F -w -p --filter --dir --cwd --prefix --workspace --from');

export function toolOf(program: string): Tool | undefined {
  return TOOLS.get(program);
}

/** The operands of a package runner, from the name of what it runs. */
export function runnerOperands(args: readonly Text[]): Text[] {
  const operands = operandsOf(args, (option) => RUNNER_OPTIONS.has(option));
  const start = operands.findIndex(
    ({ value }, at) => !RUNNER_VERBS.has(value) && operands[at - 1]?.value !== 'workspace',
  );
  return start < 0 ? [] : operands.slice(start);
}

/** The tool behind a package runner, as in `pnpm cdk deploy`. Otherwise the command itself. */
export function invocationOf(program: string, args: readonly Text[]): Invocation {
  const [first] = PACKAGE_RUNNERS.has(program) ? runnerOperands(args) : [];
  const name = first?.value.replace(/@.*/s, '') ?? '';
  if (first === undefined || !TOOLS.has(name)) return { program, args };
  const rest = args.slice(args.indexOf(first) + 1);
  const separator = rest.findIndex(({ value }) => value === '--');
  return { program: name, args: rest.filter((_, at) => at !== separator) };
}
