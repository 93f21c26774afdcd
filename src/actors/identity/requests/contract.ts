/** The access requests actor's calls, as plain data that crosses threads. */

import type { Role, TemporaryRoles } from '../../../credentials/roles.js';
import type { View } from '../../../http/schema/view.js';
import { actor, read, write } from '../../../runtime/actors/contract.js';
import type { AllowsStale } from '../../../runtime/streams/stream-behavior.js';
import type { ByAdmin } from '../../../writes/idempotency.js';
import type { accessRequest, STATUSES } from './schemas.js';

/** A request as callers see it. */
export type RequestView = View<typeof accessRequest>;
/** Where it is. */
export type RequestStatus = (typeof STATUSES)[number];

/**
 * Asks for more rights. Codes: `request_not_listed`, `request_too_long`, `user_inactive`,
 * `requests_unknown`.
 */
export interface CreateRequest extends ByAdmin {
  /** Whom it is for. */
  readonly user: string;
  readonly kind: string;
  readonly item: string;
  readonly reason: string;
  /** Default: an hour, or the longest that there is. */
  readonly seconds?: number;
}

/** The new request, or the pending one that is in its way. */
export interface CreatedRequest {
  readonly isNew: boolean;
  readonly request: RequestView;
}

/** Codes: `request_unknown`, `request_own`; of an approval `role_not_held` and those above. */
export interface DecideRequest extends ByAdmin {
  readonly id: string;
  readonly reason: string;
  /** Of who decides. */
  readonly roles: readonly Role[];
  readonly temporary?: TemporaryRoles;
}

/** The request as it is then. */
export interface DecidedRequest {
  /** Whether it was done now; else somebody was faster, or it is over. */
  readonly isDone: boolean;
  readonly request: RequestView;
  /** Of the evidence. */
  readonly ref?: string;
}

/** Ends what was given, or takes back one's own question. Codes: `request_unknown`. */
export interface EndRequest extends ByAdmin {
  readonly id: string;
  readonly reason: string;
  /** Only a request for this user. */
  readonly ofUser?: string;
  /** Who ends it, or whose device does: they may take back what is pending, as may who asked. */
  readonly asUser?: string;
}

/** One page of the requests, the newest first. */
export interface ListRequests {
  readonly limit: number;
  /** The last id of the page before; '' for the first page. */
  readonly after: string;
  readonly user?: string;
  readonly status?: RequestStatus;
}

/** Names a request; with `ofUser` only one for that user is found. */
export interface GetRequest {
  readonly id: string;
  readonly ofUser?: string;
}

/** The calls of access requests. Whoever ends one may use the reserve. */
export const requests = actor(
  'requests',
  { place: 2 },
  {
    /** Code: `request_unknown`. */
    get: read<GetRequest, RequestView>(),
    list: read<ListRequests, readonly RequestView[]>(),
    /** Like `list`, and may be served from an outdated view. */
    page: read<ListRequests & AllowsStale, { items: readonly RequestView[]; staleMs?: number }>(),
    countPending: read<void, number>(),
    /** What `requests.yaml` offers. */
    offers: read<void, readonly Pick<RequestView, 'kind' | 'item' | 'seconds'>[]>(),
    /** How many of that user's requests their last deprovisioning ended. */
    endedOf: read<string, number>(),
    create: write<CreateRequest, CreatedRequest>({ replaysItself: true }),
    /** Waits as what revokes does, so that afterwards no replica refuses what it gives. */
    approve: write<DecideRequest, DecidedRequest>({ revokes: true }),
    deny: write<DecideRequest, DecidedRequest>(),
    end: write<EndRequest, DecidedRequest>({ operator: true, revokes: true }),
    /** Writes down what ended by itself; how many there were. */
    endOver: write<void, number>(),
  },
);
