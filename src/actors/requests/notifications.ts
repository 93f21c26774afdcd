/**
 * Notifications for the webhook in `requests.yaml`. Each is a document committed together with its
 * event, so there is exactly one per decision. It is deleted after delivery.
 */

import { bodyOf } from '#http/schema/info.js';
import { timeText } from '#http/schema/schema.js';
import type { DocumentKey } from '#storage/store.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import type { RequestInfo } from './contract.js';
import { accessRequest } from './schemas.js';

/** The document kind. A document's ID is its event's ID. */
export const NOTICE_KIND = 'request-notice';

export type NotificationEvent = 'approved' | 'denied' | 'ended';

const bodyOfRequest = bodyOf(accessRequest);

/**
 * Writes the notification in the current unit of work. Its ID derives from the request and the
 * event, so it is the same for every delivery attempt on any replica. `continuedBy` is another
 * active request for the same access.
 */
export function notify(
  unit: OpenUnitOfWork,
  request: RequestInfo,
  event: NotificationEvent,
  continuedBy?: string,
): void {
  const key: DocumentKey = { kind: NOTICE_KIND, id: `${request.id}.${event}` };
  const header = { event: `access-request.${event}`, at: timeText(unit.nowMs) };
  const access = event === 'ended' && { accessContinues: continuedBy !== undefined, continuedBy };
  const body = JSON.stringify({ ...header, ...access, request: bodyOfRequest(request) });
  unit.putDocument(key, body, null);
}
