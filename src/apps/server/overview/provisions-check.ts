/**
 * Overview problems about replicas that lack a key or an address that the policy needs.
 *
 * Each replica publishes its "provisions": which token keys and connection keys it has, and its
 * public URL. They are compared with what the policy uses, and between replicas.
 */

import { workloadsFile } from '#actors/agents/settings.js';
import { connectionsFile } from '#actors/connections/settings.js';
import { decisions } from '#actors/decisions/contract.js';
import type { Provisions, ReplicaStatus } from '#actors/leader/contract.js';
import { isLoopback } from '#command-line/options/option-values.js';
import type { OverviewContext } from './context.js';
import type { Problem } from './problem-codes.js';
import { replicaName } from './replicas.js';

type Replica = ReplicaStatus & { readonly provisions: Provisions };

/** The features that the policy uses. */
export interface Needs {
  readonly agents: boolean;
  readonly connections: boolean;
  readonly hooks: boolean;
}

const KEYS = [
  {
    need: 'agents',
    field: 'tokenKeys',
    name: 'token key',
    without: 'workloads.yaml lists agents, but they get no token, so their model calls fail.',
    mismatch: 'Agents’ calls fail whenever they reach it.',
    setting: 'HALO_TOKEN_KEY_FILE (server.secrets.tokenKey in the chart)',
  },
  {
    need: 'connections',
    field: 'connectionKeys',
    name: 'connection key',
    without: 'connections.yaml lists MCP servers, but users cannot connect to them.',
    mismatch: 'Users’ connections to MCP servers appear as ended there.',
    setting: 'HALO_CONNECTION_KEY_FILE (server.secrets.connectionKey in the chart)',
  },
] as const;
const URL_SETTING = 'HALO_PUBLIC_URL (server.publicUrl in the chart)';

export async function provisionProblems(
  replicas: readonly ReplicaStatus[],
  { ask, settings }: OverviewContext,
): Promise<Problem[]> {
  const { workloads, personal } = settings.of(workloadsFile);
  const mayLackLinks = withUnreachableLinks(replicas).length > 0;
  return problemsFor(replicas, {
    agents: workloads.length + personal.size > 0,
    connections: settings.of(connectionsFile).size > 0,
    hooks: mayLackLinks && (await ask(decisions).hookSettings()) !== null,
  });
}

/** One problem for each setting. Replicas of releases that report no provisions are left out. */
export function problemsFor(all: readonly ReplicaStatus[], needs: Needs): Problem[] {
  const replicas = all.filter((one): one is Replica => one.provisions !== undefined);
  const keys = KEYS.filter(({ need }) => needs[need]);
  return [
    ...keys.flatMap((key) => [...missingKey(replicas, key), ...unknownKey(replicas, key)]),
    ...missingUrl(replicas, needs),
    ...(keys.length > 0 ? differingUrls(replicas) : []),
  ];
}

function missingKey(replicas: readonly Replica[], key: (typeof KEYS)[number]): Problem[] {
  const lacking = replicas.filter(({ provisions }) => provisions[key.field].length === 0);
  return missing(lacking, key.name, {
    severity: 'critical',
    detail: key.without,
    nextStep: `Set ${key.setting}, with the same file on every replica.`,
  });
}

function missingUrl(replicas: readonly Replica[], needs: Needs): Problem[] {
  const lacking = withUnreachableLinks(replicas).filter(
    ({ provisions }) => needs.hooks || needs.connections || provisions.notifiesChat,
  );
  return missing(lacking, 'public URL', {
    severity: 'warning',
    detail: 'Links in agents’ messages, notifications and connections work on no other machine.',
    nextStep: `Set ${URL_SETTING} to the URL at which users reach Halos.`,
  });
}

/**
 * Returns the replicas whose links work on no other machine. A setup without a domain has a
 * loopback URL, which stops working once it spans machines.
 */
function withUnreachableLinks<One extends ReplicaStatus>(replicas: readonly One[]): One[] {
  const spansMachines = new Set(replicas.flatMap(({ host }) => host ?? [])).size > 1;
  return replicas.filter(({ provisions }) => {
    if (!provisions?.publicUrl) return provisions?.hasUnreachableLinks;
    return spansMachines && isLoopback(new URL(provisions.publicUrl).hostname);
  });
}

function missing(
  lacking: readonly Replica[],
  setting: string,
  text: Pick<Problem, 'severity' | 'detail' | 'nextStep'>,
): Problem[] {
  const [first] = lacking;
  if (first === undefined) return [];
  const who =
    lacking.length === 1 ? `Replica ${replicaName(first)} has` : `${lacking.length} replicas have`;
  const subject = { kind: 'replica', id: first.id };
  return [{ code: 'replica_setting_missing', title: `${who} no ${setting}`, subject, ...text }];
}

/**
 * Reports a replica that lacks the key that another one uses. A rotation adds a key everywhere
 * before any replica uses it, so it never causes this.
 */
function unknownKey(replicas: readonly Replica[], key: (typeof KEYS)[number]): Problem[] {
  const withKeys = replicas.filter(({ provisions }) => provisions[key.field].length > 0);
  for (const keyUser of withKeys) {
    const [activeKey = ''] = keyUser.provisions[key.field];
    const other = withKeys.find(({ provisions }) => !provisions[key.field].includes(activeKey));
    if (other === undefined) continue;
    return [
      {
        code: 'replicas_differ',
        severity: 'critical',
        title: `Replicas have different ${key.name}s`,
        detail: `${replicaName(other)} lacks the key of ${replicaName(keyUser)}. ${key.mismatch}`,
        nextStep: `Give every replica one file with all of the keys as ${key.setting}.`,
        subject: { kind: 'replica', id: other.id },
      },
    ];
  }
  return [];
}

/**
 * Reports different public URLs. The URL is the issuer of agent tokens, and part of each
 * connection's redirect URI.
 */
function differingUrls(replicas: readonly Replica[]): Problem[] {
  const urls = new Set(replicas.flatMap(({ provisions }) => provisions.publicUrl ?? []));
  if (urls.size < 2) return [];
  return [
    {
      code: 'replicas_differ',
      severity: 'critical',
      title: 'Replicas have different public URLs',
      detail: `They use ${[...urls].join(' and ')}, so they reject each other’s agent tokens.`,
      nextStep: `Give every replica the same ${URL_SETTING}.`,
    },
  ];
}
