/**
 * Notifications for the webhook in `requests.yaml`. Each is a document committed together with its
 * event, so there is exactly one per decision. It is deleted after delivery.
 */
import { timeText } from '../../../http/schema/schema.js';
import { bodyOf } from '../../../http/schema/view.js';
import type { DocumentKey } from '../../../storage/store.js';
import type { OpenUnitOfWork } from '../../../writes/unit-of-work.js';
import type { RequestView } from './contract.js';
import { accessRequest } from './schemas.js';

/** The kind of the documents; their ids are those of the events. */
export const NOTICE_KIND = 'request-notice';

/** What a notice is about. */
export type NotificationEvent = 'approved' | 'denied' | 'ended';

const bodyOfRequest = bodyOf(accessRequest);

/**
 * Writes the notice with everything else of the unit. Its id is the request's and the event's, and
 * so the same on every attempt, by whichever replica. `continuedBy` is another active request for
 * the same access.
 */
export function notify(
  unit: OpenUnitOfWork,
  request: RequestView,
  event: NotificationEvent,
  continuedBy?: string,
): void {
  const key: DocumentKey = { kind: NOTICE_KIND, id: `${request.id}.${event}` };
  const told = { event: `access-request.${event}`, at: timeText(unit.nowMs) };
  const access = event === 'ended' && { accessContinues: continuedBy !== undefined, continuedBy };
  const body = JSON.stringify({ ...told, ...access, request: bodyOfRequest(request) });
  unit.putDocument(key, body, null);
}
