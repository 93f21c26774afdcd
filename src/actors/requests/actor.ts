/**
 * The access requests actor handles just-in-time access. A user requests an item of `requests.yaml`
 * (such as a role, or an exception to a rule) or more budget. Another user approves the request,
 * which makes it a grant until it expires.
 *
 * Owns the `requests` stream: who requested access, who approved it, and until when. It grants
 * nothing itself: the actors that enforce access follow the stream (`views/grants.ts`). A request
 * for more budget also gets a record in the `raises` stream, which budgets follow. Follows the user
 * directory, because deprovisioning ends all of a user's requests. Calls: `contract.ts`. Logic:
 * `decide.ts`.
 *
 * The leader replica delivers decisions to a webhook (`delivery.ts`), and opens pull requests for
 * permanent access (`proposal.ts`).
 *
 * After a crash the view is replayed. Bounds: the runtime's queues and batches, and one pending
 * request per user and item. Old requests' slots are reused.
 */

import { Outbox } from '#delivery/outbox/outbox.js';
import { type ForgeEnvironment, forgeDestination } from '#delivery/pull-requests/pull-requests.js';
import { bindingsView } from '#identity/bindings/shared-views.js';
import type { SettingsFile } from '#policy/files/settings-file.js';
import type { ActorDefinition } from '#runtime/actors/actor.js';
import type { WriteOf } from '#runtime/actors/contract.js';
import { type Failure, isFailure } from '#runtime/failure.js';
import { problemFailure } from '#runtime/problem.js';
import type { SettingsEnvironment, StreamParts } from '#storage/writes/actor-parts.js';
import { streamActor } from '#storage/writes/actors.js';
import type { Views } from '#storage/writes/storage-types.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import { unsavedUnit } from '#storage/writes/unsaved-unit.js';
import { TeamBudgets } from '../budgets/team-budgets.js';
import { RAISES_STREAM, raisesView } from '../budgets/views/raises.js';
import { directoryView } from '../directory/views/state.js';
import { groupsView } from '../directory/views/user-groups.js';
import { LEAVERS_STREAM } from '../kill-list/views/leavers.js';
import { type GetRequest, type ListRequests, type RequestInfo, requests } from './contract.js';
import { decideRequests } from './decide.js';
import { type DeliveryEnvironment, notificationOutbox } from './delivery.js';
import { RequestsDraft } from './draft.js';
import { accessEdit } from './edit-files.js';
import { EXCEPTION_KIND } from './exception-kind.js';
import { requestProblems } from './problems.js';
import { accessProposals, withProposals } from './proposal.js';
import { outdatedRaises, withRaiseEffects } from './raise-effects.js';
import { isForLead } from './raises.js';
import { type AccessRequest, REQUESTS_STREAM, requestStateOf } from './record.js';
import { requestRefusals } from './refusals.js';
import { allowsException, type Offer, type RequestSettings, requestsFile } from './settings.js';
import {
  applyRecord,
  infoOf,
  insertionIndex,
  RequestsState,
  requestsOfLeavers,
  unrecordedEnds,
} from './state.js';

export interface RequestsEnvironment
  extends SettingsEnvironment,
    DeliveryEnvironment,
    ForgeEnvironment {}

/** The most pending requests to list for a team's lead: far more than a lead leaves undecided. */
const LEAD_REQUESTS_MAX = 100;
const RECORD_ENDS: WriteOf<typeof requests> = { kind: 'endOver', payload: undefined };

/** `rolesFile` validates proposed changes to that file. */
export function requestsActor(
  environment: RequestsEnvironment,
  rolesFile: SettingsFile<unknown>,
): ActorDefinition {
  const { settings, random, store, forge, evidence } = environment;
  const known = (): RequestSettings | undefined =>
    settings.isAwaited ? undefined : settings.of(requestsFile);
  const teamBudgets = new TeamBudgets(settings);
  const outboxes = [
    notificationOutbox(environment),
    new Outbox(
      environment,
      forgeDestination(environment, accessProposals, (change) => accessEdit(change, rolesFile)),
    ),
  ];
  const withEffects = (infos: readonly RequestInfo[], nowMs: number) =>
    settings.isAwaited ? infos : withRaiseEffects(store, teamBudgets.known, infos, nowMs);
  const hasRaisesToEnd = (state: RequestsState, nowMs: number): boolean =>
    !settings.isAwaited && outdatedRaises(state, teamBudgets, nowMs).length > 0;
  const shown = async (found: readonly RequestInfo[], nowMs: number, isStale?: boolean) => {
    const { offers } = settings.of(requestsFile);
    const infos = isStale ? found : await withEffects(found, nowMs);
    return withProposals(
      store,
      offers,
      infos.map((info) => withSuspension(info, offers)),
      isStale,
    );
  };
  const draftOf = (state: RequestsState, unit: OpenUnitOfWork, current?: RequestSettings) =>
    new RequestsDraft(state, unit, current, random, teamBudgets, forge !== undefined);
  const parts = (): StreamParts<
    typeof requests,
    RequestsState,
    RequestsDraft,
    RequestSettings | undefined
  > => ({
    follows: [REQUESTS_STREAM, LEAVERS_STREAM],
    shares: [directoryView, bindingsView, groupsView, raisesView],
    appendsTo: [REQUESTS_STREAM, RAISES_STREAM],
    emptyState: (views: Views) => {
      const state = new RequestsState(views);
      teamBudgets.use({ links: state.links, groups: views.use(groupsView), raises: state.raises });
      return state;
    },
    apply: applyRecord,
    reads: {
      get: (state, query, { storeTimeMs }) => {
        const found = getRequest(state, teamBudgets, query, storeTimeMs);
        return isFailure(found)
          ? found
          : shown([found], storeTimeMs).then(([info = found]) => info);
      },
      list: (state, page, { storeTimeMs }) =>
        withEffects(listRequests(state, page, storeTimeMs), storeTimeMs),
      page: async (state, page, { storeTimeMs, staleMs }) => ({
        items: await shown(
          listRequests(state, page, storeTimeMs),
          storeTimeMs,
          staleMs !== undefined,
        ),
        ...(staleMs === undefined ? {} : { staleMs }),
      }),
      pendingForLead: (state, { lead, teams }, { storeTimeMs }) => {
        const isDecidable = (request: AccessRequest): boolean =>
          request.decision === undefined &&
          !state.links.namesOf(lead).includes(request.user) &&
          isForLead(teamBudgets, request, lead, teams, storeTimeMs);
        const page = { limit: LEAD_REQUESTS_MAX, after: '', status: 'pending' } as const;
        return listRequests(state, page, storeTimeMs, isDecidable);
      },
      refusals: (state, input, context) =>
        requestRefusals(
          store,
          (documents) => draftOf(state, unsavedUnit(context, evidence, documents), known()),
          input,
        ),
      countPending: (state, _none, { storeTimeMs }) => countPending(state, storeTimeMs),
      offers: () => settings.of(requestsFile).offers,
      endedOf: (state, user) => countEnded(state, user),
    },
    settings: known,
    draft: draftOf,
    writes: decideRequests,
    due: (state, storeTimeMs) =>
      hasRaisesToEnd(state, storeTimeMs) ||
      [unrecordedEnds, requestsOfLeavers].some((find) => find(state, storeTimeMs).length > 0)
        ? [RECORD_ENDS]
        : [],
    close: async () => void (await Promise.all(outboxes.map((outbox) => outbox.end()))),
    background: async () =>
      void (await Promise.all(outboxes.map((outbox) => outbox.refreshStatus()))),
    inspect: (state) => ({
      requests: state.byId.size,
      deliveries: outboxes.flatMap((outbox) => outbox.status()),
    }),
  });
  return streamActor(requests, environment, () => {
    for (const outbox of outboxes) outbox.begin();
    return parts();
  });
}

function withSuspension(info: RequestInfo, offers: readonly Offer[]): RequestInfo {
  const isException = info.kind === EXCEPTION_KIND && info.status === 'approved';
  return isException && !allowsException(offers, info.item) ? { ...info, suspended: true } : info;
}

function getRequest(
  state: RequestsState,
  teamBudgets: TeamBudgets,
  { id, ofUser, ledTeams = [] }: GetRequest,
  nowMs: number,
): RequestInfo | Failure {
  const request = state.byId.get(id);
  if (request === undefined) return problemFailure(requestProblems.request_unknown);
  const isShown =
    ofUser === undefined ||
    request.user === ofUser ||
    isForLead(teamBudgets, request, ofUser, ledTeams, nowMs);
  return isShown
    ? infoOf(request, state.directory, nowMs)
    : problemFailure(requestProblems.request_unknown);
}

function listRequests(
  state: RequestsState,
  { limit, after, user, status, kind }: ListRequests,
  nowMs: number,
  isWanted: (request: AccessRequest) => boolean = () => true,
): readonly RequestInfo[] {
  const found: RequestInfo[] = [];
  for (const request of newestFirst(state, after, user)) {
    if (found.length === limit) break;
    if (!isWanted(request) || (kind !== undefined && request.kind !== kind)) continue;
    const matches =
      status === undefined || requestStateOf(request, state.directory, nowMs).status === status;
    if (matches) found.push(infoOf(request, state.directory, nowMs));
  }
  return found;
}

function* newestFirst(
  state: RequestsState,
  after: string,
  user: string | undefined,
): Generator<AccessRequest> {
  const ids =
    user === undefined
      ? state.ids
      : state.byUser
          .of(user)
          .map(({ id }) => id)
          .sort();
  const end = after === '' ? ids.length : insertionIndex(ids, after);
  for (let at = end - 1; at >= 0; at -= 1) {
    const request = state.byId.get(ids[at] ?? '');
    if (request !== undefined) yield request;
  }
}

/** Counts the pending or active requests that the user's last deprovisioning ended. */
function countEnded(state: RequestsState, user: string): number {
  const { generation = 0, endedAtMs = 0 } = state.directory.get(user) ?? {};
  const emptyDirectory = { get: () => undefined };
  return state.byUser.of(user).filter((request) => {
    if (request.generation !== generation - 1) return false;
    const { finalAtMs: overAtMs = Number.POSITIVE_INFINITY } = requestStateOf(
      request,
      emptyDirectory,
      endedAtMs,
    );
    return overAtMs >= endedAtMs;
  }).length;
}

function countPending(state: RequestsState, nowMs: number): number {
  let pending = 0;
  for (const request of state.byId.values()) {
    if (request.decision !== undefined) continue;
    if (requestStateOf(request, state.directory, nowMs).status === 'pending') pending += 1;
  }
  return pending;
}
