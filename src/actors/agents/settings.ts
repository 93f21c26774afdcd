/**
 * Parses and validates `workloads.yaml`, which specifies who can obtain agent tokens. An entry
 * under `workloads` accepts the JWTs of a CI job or a pod, by their issuer and claims. An entry
 * under `personal` lets users run an agent on their own behalf. Each entry’s "grant" limits the
 * scope, audiences and lifetime of its tokens.
 */

import { array, defaulted, define, type Infer, object, optional, record } from 'superstruct';
import type { SettingsFile } from '#policy/files/settings-file.js';
import { referencesIn } from '#policy/names/references.js';
import { durationMs } from '#runtime/time/duration.js';
import { flag, name, text } from '#runtime/yaml/yaml-values.js';
import { ACTOR_AUDIENCE, TTL_DEFAULT_MS, TTL_MAX_MS, words } from './claims.js';
import type { Grant } from './contract.js';

/**
 * The form of a scope (RFC 6749 §3.3). Audiences share it, so both lists can be space-separated.
 */
const WORD = /^[!#-[\]-~]{1,256}$/;
const LOOPBACK = /^(?:localhost|127(?:\.\d{1,3}){3}|\[::1\])$/;

/**
 * Issuers whose every customer can obtain a token for any audience. An entry for such an issuer
 * must match one of the listed claims, which identify the customer.
 */
const SHARED_ISSUERS: ReadonlyArray<readonly [host: RegExp, claims: readonly string[]]> = [
  [
    /^token\.actions\.(?:githubusercontent\.com|[^.]+\.ghe\.com)$/,
    ['sub', 'repository', 'repository_id', 'repository_owner', 'repository_owner_id'],
  ],
  [/(?:^|\.)gitlab\./, ['sub', 'project_id', 'project_path', 'namespace_id', 'namespace_path']],
];

function listOf(value: unknown): readonly string[] {
  return typeof value === 'string' ? words(value) : [...new Set(value as string[])];
}

const wordList = define<string | string[]>('list of words', (value) => {
  const isList = typeof value === 'string' || Array.isArray(value);
  const isWord = (one: unknown): boolean => typeof one === 'string' && WORD.test(one);
  return (isList && listOf(value).every(isWord)) || 'must be a list of ASCII words without quotes';
});

function ttlMsOf(value: unknown): number {
  return value === undefined ? TTL_DEFAULT_MS : durationMs(value, ['s', 'm', 'h']);
}

const duration = define<string>('duration', (value) => {
  const ms = ttlMsOf(value);
  return (ms >= 10_000 && ms <= TTL_MAX_MS) || 'must be a duration from 10s to 12h, such as 15m';
});

const claimValue = define<string | number | boolean>(
  'claim value',
  (value) =>
    ['string', 'number', 'boolean'].includes(typeof value) || 'must be a string, number or boolean',
);

/** A name that can be killed. The kill list trims its targets and rejects control characters. */
const killable = define<string>('name', (value) => {
  const isName = typeof value === 'string' && /^[^\p{Cc}\p{Cs}]{1,256}$/u.test(value);
  return (isName && value === value.trim()) || 'must be a name of 1 to 256 characters';
});

const limits = { agent: killable, scope: wordList, audiences: wordList, ttl: optional(duration) };
const workload = object({
  name: killable,
  issuer: text(2_048),
  audience: text(2_048),
  jwksUrl: optional(text(2_048)),
  jwksFile: optional(text(1_024)),
  caFile: optional(text(1_024)),
  tokenFile: optional(text(1_024)),
  match: record(name, claimValue),
  ...limits,
});
const personal = object({
  ...limits,
  groups: defaulted(array(name), []),
  teams: defaulted(array(name), []),
  everyone: defaulted(flag, false),
});
const file = object({
  workloads: defaulted(array(workload), []),
  personal: defaulted(array(personal), []),
});

type Written = Infer<typeof workload>;

export type Workload = Omit<Written, keyof typeof limits> & Grant;

/** An agent that users can run, and which users. */
export type Personal = Grant & Omit<Infer<typeof personal>, keyof typeof limits>;

export interface Workloads {
  readonly workloads: readonly Workload[];
  /** By agent. */
  readonly personal: ReadonlyMap<string, Personal>;
}

function grantOf({ agent, scope, audiences, ttl }: Pick<Written, keyof typeof limits>): Grant {
  return { agent, scope: listOf(scope), audiences: listOf(audiences), ttlMs: ttlMsOf(ttl) };
}

function* grantFaults({ audiences }: Grant): Generator<readonly [string, string]> {
  if (audiences.length === 0) yield ['audiences', 'at least one audience is required'];
  if (audiences.includes(ACTOR_AUDIENCE)) {
    yield ['audiences', `every agent may request ${ACTOR_AUDIENCE}: remove it`];
  }
}

function urlOf(text: string): URL | undefined {
  return URL.canParse(text) ? new URL(text) : undefined;
}

/** Yields the mistakes in a workload's entry, each as a field name and a message. */
function* workloadFaults(entry: Workload): Generator<readonly [string, string]> {
  const { jwksUrl, jwksFile } = entry;
  yield* grantFaults(entry);
  if ((jwksUrl === undefined) === (jwksFile === undefined)) {
    yield ['jwksUrl', 'specify either jwksUrl or jwksFile'];
  }
  const url = urlOf(jwksUrl ?? '');
  const isLocal = url?.protocol === 'http:' && LOOPBACK.test(url.hostname);
  if (jwksUrl !== undefined && url?.protocol !== 'https:' && !isLocal) {
    yield ['jwksUrl', 'jwksUrl must be an https URL, or http on loopback'];
  }
  for (const key of ['caFile', 'tokenFile'] as const) {
    if (entry[key] !== undefined && jwksUrl === undefined) yield [key, `${key} requires jwksUrl`];
  }
  const pinned = Object.keys(entry.match).map((claim) => claim.replace(/^\//, ''));
  if (pinned.length === 0) yield ['match', 'match must have at least one claim'];
  const host = urlOf(entry.issuer)?.hostname ?? '';
  const claims = SHARED_ISSUERS.find(([pattern]) => pattern.test(host))?.[1];
  if (claims !== undefined && !claims.some((claim) => pinned.includes(claim))) {
    yield ['match', `anyone can use this issuer: match one of ${claims.join(', ')}`];
  }
}

export const workloadsFile: SettingsFile<Workloads> = {
  name: 'workloads.yaml',
  onlyGrants: true,
  absent: { workloads: [], personal: new Map() },
  read: (yaml) => {
    const read = yaml.read(file);
    if (read === undefined) return undefined;
    const names = new Set<string>();
    const workloads = read.workloads.map(({ ttl, ...written }, index): Workload => {
      const entry = { ...written, ...grantOf({ ...written, ttl }) };
      if (names.has(entry.name)) yaml.atPath(['workloads', index], 'duplicate workload name');
      names.add(entry.name);
      for (const [key, fault] of workloadFaults(entry)) {
        yaml.atPath(['workloads', index, key], fault);
      }
      return entry;
    });
    const byAgent = new Map<string, Personal>();
    for (const [index, written] of read.personal.entries()) {
      const { groups, teams, everyone } = written;
      const entry = { ...grantOf(written), groups, teams, everyone };
      if (byAgent.has(entry.agent)) yaml.atPath(['personal', index], 'duplicate agent');
      for (const [key, fault] of grantFaults(entry)) yaml.atPath(['personal', index, key], fault);
      byAgent.set(entry.agent, entry);
    }
    return { workloads, personal: byAgent };
  },
  defines: ({ workloads, personal }) => [
    ...workloads.map(({ name }) => ({ kind: 'workload', name }) as const),
    ...[...workloads, ...personal.values()].map(
      ({ agent }) => ({ kind: 'agent', name: agent }) as const,
    ),
  ],
  references: ({ personal }) =>
    [...personal.values()].flatMap(({ teams, groups }, at) => [
      ...referencesIn(['personal', at, 'teams'], teams, { kind: 'team' }),
      ...referencesIn(['personal', at, 'groups'], groups, { kind: 'group', usage: 'open' }),
    ]),
};
