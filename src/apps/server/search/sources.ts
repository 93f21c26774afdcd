/** The sources of `GET /search`. A feature makes its records searchable with one entry here. */

import { agents } from '#actors/agents/contract.js';
import { apiKeys } from '#actors/api-keys/contract.js';
import { auditChainer } from '#actors/audit-chain/contract.js';
import { budgets } from '#actors/budgets/contract.js';
import { subjectState } from '#actors/budgets/subject-state.js';
import { calls } from '#actors/calls/contract.js';
import { catalogs } from '#actors/catalog/contract.js';
import { visibleApproval } from '#actors/decisions/approval-routes.js';
import { devices } from '#actors/devices/contract.js';
import { killList } from '#actors/kill-list/contract.js';
import { releases, type TrialKind } from '#actors/releases/contract.js';
import { requests } from '#actors/requests/contract.js';
import { requestProblems } from '#actors/requests/problems.js';
import { sessions } from '#actors/sessions/contract.js';
import { cursorInvalid, type KeyPage } from '#http/routes/paging.js';
import { onlyUser, type RouteCaller, type RouteContext } from '#http/routes/route.js';
import { keyLabel } from '#identity/api-keys.js';
import type { Role } from '#identity/roles.js';
import { hasPart } from '#runtime/collections/part-index.js';
import { CodedError } from '#runtime/failure.js';
import { parseObject } from '#runtime/json.js';
import type { Problem } from '#runtime/problem.js';
import { gatewayStates } from '../overview/gateway-states.js';
import { findUsers } from './user-routes.js';

/** `part` is the text to find within names, trimmed and in lowercase. `text` keeps its case. */
interface SearchQuery extends KeyPage {
  readonly part: string;
  readonly text: string;
  readonly caller: RouteCaller;
}

interface Hit {
  readonly id: string;
  readonly name: string;
  readonly state: string;
  /** Passed back as `after` to continue after this result. */
  readonly place: string;
}

type Find = (query: SearchQuery, context: RouteContext) => Promise<readonly Hit[]>;

export interface SearchSource {
  readonly kind: string;
  /** The role needed to see these results. */
  readonly role: Role;
  /** Returns the first `limit` results, and possibly more, in a stable order. */
  readonly find: Find;
}

/** For short lists that are read in full: matches the name or the ID's start, and sorts by ID. */
function searchList(
  all: readonly Omit<Hit, 'place'>[],
  { part, after, limit }: SearchQuery,
): Hit[] {
  return all
    .filter(
      ({ id, name }) =>
        id > after && (hasPart(name.toLowerCase(), part) || id.toLowerCase().startsWith(part)),
    )
    .sort((one, other) => (one.id < other.id ? -1 : 1))
    .slice(0, limit)
    .map((hit) => ({ ...hit, place: hit.id }));
}

/** Builds a source whose records are found only by their whole ID. */
function byId(
  form: RegExp,
  find: (query: SearchQuery, context: RouteContext) => Promise<Omit<Hit, 'place'> | undefined>,
): Find {
  return async (query, context) => {
    const hit =
      query.after === '' && form.test(query.part) ? await find(query, context) : undefined;
    return hit === undefined ? [] : [{ ...hit, place: hit.id }];
  };
}

/** Returns an error handler that yields `value` for this problem, and rethrows any other error. */
function fallbackOn<Value>({ code }: Problem, value: Value): (error: unknown) => Value {
  return (error) => {
    if (error instanceof CodedError && error.code === code) return value;
    throw error;
  };
}

const findUser: Find = async ({ part, after, limit }, { ask }) => {
  const names = await findUsers(ask, { prefix: '', part, after, limit });
  const standings = await ask(devices).standingOf(names);
  return names.map((id, at) => ({
    id,
    name: id,
    state: standings[at]?.state ?? 'active',
    place: id,
  }));
};

const findTeam: Find = async (query, { ask }) => {
  const all = await ask(agents).teams({});
  return searchList(
    all.map(({ name, killed }) => ({ id: name, name, state: killed ? 'killed' : 'active' })),
    query,
  );
};

const findModel: Find = async (query, { ask }) => {
  const all = (await ask(catalogs).list()).flatMap(({ models }) => models.map(({ name }) => name));
  const names = [...new Set(all)].filter((name) => !name.endsWith('*'));
  return searchList(
    names.map((name) => ({ id: name, name, state: 'served' })),
    query,
  );
};

const findKill: Find = async (query, { ask }) => {
  const { entries } = await ask(killList).list();
  return searchList(
    entries.map(({ kind, id }) => ({ id: `${kind}/${id}`, name: id, state: 'killed' })),
    query,
  );
};

const findBudget: Find = async (query, { ask }) => {
  const all = await ask(budgets).list();
  return searchList(
    all.map(({ name }) => ({ id: name, name, state: 'active' })),
    query,
  );
};

/**
 * Finds the subjects of budgets. Users are found by `findUser` instead. `place` is a budget, a line
 * feed and a subject.
 */
const findSubject: Find = async ({ text, after, limit }, { ask }) => {
  const all = await ask(budgets).list();
  const [lastBudget = '', lastSubject = ''] = after.split('\n');
  if (lastSubject.includes('\0')) throw cursorInvalid();
  const searched = all
    .filter(({ name, subjects }) => subjects === 'any' && name >= lastBudget)
    .sort((one, other) => (one.name < other.name ? -1 : 1));
  const found = searched.map(async (budget) => {
    const page = { prefix: text, after: budget.name === lastBudget ? lastSubject : '', limit };
    const subjects = await ask(budgets).findSubjects({ budget: budget.name, ...page });
    return subjects.map((one) => ({
      id: `${encodeURIComponent(budget.name)}/${one.subject}`,
      name: one.subject,
      state: subjectState(budget, one),
      place: `${budget.name}\n${one.subject}`,
    }));
  });
  return (await Promise.all(found)).flat();
};

const ID = /^[a-z]+_[\da-f-]{36}$/;
const REF_OR_NUMBER = /^(?:ev_[\da-f-]{36}|\d{1,15})$/;

const findRequest = byId(ID, async ({ part: id }, { ask }) => {
  const found = await ask(requests)
    .get({ id })
    .catch(fallbackOn(requestProblems.request_unknown, undefined));
  return found && { id, name: `${found.user}: ${found.kind} ${found.item}`, state: found.status };
});

const findSession = byId(ID, async ({ part: id, caller }, { ask }) => {
  const found = await ask(sessions).get(id);
  if (found === null || (onlyUser(caller) ?? found.user) !== found.user) return undefined;
  return { id, name: found.user, state: 'active' };
});

const findApproval = byId(ID, async ({ part: ref, caller }, { ask }) => {
  const found = await visibleApproval(ask, ref, caller);
  if (found === undefined) return undefined;
  const { asked, approval } = found;
  return { id: ref, name: `${asked.action} on ${asked.resource.id}`, state: approval.status };
});

const findAuditRecord = byId(REF_OR_NUMBER, async ({ part }, { ask }) => {
  const found = await ask(auditChainer).find(ID.test(part) ? { ref: part } : { seq: Number(part) });
  if (found === null) return undefined;
  const { ref, text } = found.pending ? found.event : found.record;
  return { id: ref, name: kindIn(text), state: found.pending ? 'pending' : 'recorded' };
});

function kindIn(record: string): string {
  return String(parseObject(record)?.['kind'] ?? 'damaged record');
}

const findAgent: Find = async ({ part, after, limit }, { ask }) => {
  const found = await ask(agents).list({ part, after, limit });
  return found.map(({ name, killed }) => ({
    id: name,
    name,
    state: killed ? 'killed' : 'active',
    place: name,
  }));
};

const findKey: Find = async (query, { ask, clock }) => {
  const found = await ask(apiKeys).list({
    search: query.text,
    after: query.after,
    limit: query.limit,
  });
  return found.map((key) => ({
    id: key.id,
    name: keyLabel(key),
    state: key.expiresAtMs > clock.wallMs() ? 'active' : 'expired',
    place: key.id,
  }));
};

function findTrial(kind: TrialKind): Find {
  return async (query, { ask }) => {
    const all = await ask(releases).list(kind);
    return searchList(
      all.map(({ name, state }) => ({ id: name, name, state })),
      query,
    );
  };
}

const findCall: Find = async ({ text: requestId, after }, { ask }) => {
  if (after !== '' || !requestId.startsWith('req_')) return [];
  const found = await ask(calls).list({ filter: { requestId }, limit: 1 });
  return found.map(({ outcome }) => ({
    id: requestId,
    name: requestId,
    state: outcome,
    place: requestId,
  }));
};

/**
 * The sources, in the order of their results. Devices are numerous, so they come last among the
 * names.
 */
export const SEARCH_SOURCES: readonly SearchSource[] = [
  // Users are often named after their team, and would push it off the first page.
  { kind: 'team', role: 'viewer', find: findTeam },
  { kind: 'user', role: 'viewer', find: findUser },
  { kind: 'kill', role: 'viewer', find: findKill },
  {
    kind: 'gateway',
    role: 'viewer',
    find: async (query, { ask }) => searchList(await gatewayStates(ask), query),
  },
  { kind: 'agent', role: 'viewer', find: findAgent },
  { kind: 'model', role: 'viewer', find: findModel },
  { kind: 'experiment', role: 'viewer', find: findTrial('experiment') },
  { kind: 'rollout', role: 'viewer', find: findTrial('rollout') },
  { kind: 'budget', role: 'viewer', find: findBudget },
  { kind: 'key', role: 'viewer', find: findKey },
  { kind: 'subject', role: 'viewer', find: findSubject },
  {
    kind: 'device',
    role: 'viewer',
    find: ({ part, after, limit }, { ask }) =>
      ask(devices).search({ prefix: '', part, after, limit }),
  },
  { kind: 'request', role: 'viewer', find: findRequest },
  { kind: 'session', role: 'viewer', find: findSession },
  { kind: 'approval', role: 'viewer', find: findApproval },
  { kind: 'call', role: 'auditor', find: findCall },
  { kind: 'audit', role: 'auditor', find: findAuditRecord },
];
