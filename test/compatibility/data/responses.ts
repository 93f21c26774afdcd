/** What an administrator reads from the release, to compare with what this build returns. */
import { RELEASE_2_0 } from '#test/apps/server/fixtures/released-build.js';
import type { Site } from './site.js';

/** These report on the running process, or grow with each start. Samples check their data. */
const LIVE_ROUTES = [
  '/audit',
  '/audit/export',
  '/audit/export-plan',
  '/audit/sinks',
  '/connection-checks',
  '/leases',
  '/me',
  '/overview',
  '/policy/trial',
  '/replicas',
  '/status',
];
/** These routes need one of several optional parameters. */
const QUERIES: Readonly<Record<string, string>> = { '/limits': '?user=nia' };
/** These fields depend on the time or on open connections, or are texts that may change. */
const CHANGING_FIELDS = [
  'ackAt',
  'ackVersion',
  'asOf',
  'connections',
  'lastSeenAt',
  'lastUsedAt',
  'detail',
  'explanation',
  'hint',
  'message',
];
/** These fields show a default that release 2.0 has changed, as its changelog announces. */
const DEFAULTS_OF_2_0 = ['enforceVersions'];

/** By path. */
export type Responses = ReadonlyMap<string, unknown>;

/** Reads every route that needs no parameter, and the paths that the samples watch. */
export async function readResponses(site: Site): Promise<Responses> {
  const { paths } = (await site.server.call('GET', '/openapi.json')).json;
  const plain = Object.keys(paths)
    .filter((path) => path.startsWith('/api/v1/') && isPlainRead(paths[path].get))
    .map((path) => path.slice('/api/v1'.length))
    .filter((path) => !LIVE_ROUTES.includes(path))
    .map((path) => path + (QUERIES[path] ?? ''));
  const responses = new Map<string, unknown>();
  for (const path of [...plain, ...site.watched]) responses.set(path, await site.must('GET', path));
  return responses;
}

function isPlainRead(operation: any): boolean {
  const { security = [], parameters = [] } = operation ?? {};
  const isForAdmins = security
    .flatMap(Object.keys)
    .some((name: string) => name.startsWith('admin'));
  return isForAdmins && !parameters.some((one: any) => one.required);
}

/** The values that this build no longer returns. It may add fields. */
export async function lostValues(site: Site, released: Responses): Promise<string[]> {
  const changedDefaults = site.release.isAtLeast(RELEASE_2_0) ? [] : DEFAULTS_OF_2_0;
  const ignored = [...CHANGING_FIELDS, ...changedDefaults];
  const lost: string[] = [];
  for (const [path, body] of released)
    lost.push(...differences(path, body, await site.must('GET', path), ignored));
  return lost;
}

function differences(path: string, before: any, now: any, ignored: readonly string[]): string[] {
  const changed = () => [`${path} was ${JSON.stringify(before)}, and is ${JSON.stringify(now)}`];
  if (typeof before !== 'object' || before === null) return before === now ? [] : changed();
  if (Array.isArray(before) && before.length !== now?.length) return changed();
  return Object.keys(before)
    .filter((key) => !ignored.includes(key))
    .flatMap((key) => differences(`${path}.${key}`, before[key], now?.[key], ignored));
}
