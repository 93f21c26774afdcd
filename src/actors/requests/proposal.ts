/**
 * Proposes permanent access. If an item in `requests.yaml` has `pullRequest: true`, approving a
 * temporary request for it also opens a pull request that adds the access to the policy's files.
 */

import {
  code,
  type Proposal,
  ProposalQueue,
  type PullRequestInfo,
} from '#delivery/pull-requests/proposal.js';
import { fromJson } from '#runtime/json.js';
import type { Store } from '#storage/store.js';
import type { RequestInfo } from './contract.js';
import { EXCEPTION_KIND } from './exception-kind.js';
import { type AccessRequest, ROLE_KIND } from './record.js';
import type { Offer } from './settings.js';

export type AccessChange = Pick<AccessRequest, 'user' | 'kind' | 'item'>;

export const accessProposals = new ProposalQueue<AccessChange>('access-request');

export function proposalKeyOf(id: string): string {
  return `${id}.pull-request`;
}

/** Whether approving a request for this item also proposes permanent access. */
export function proposes(
  offers: readonly Offer[],
  { kind, item }: Pick<AccessChange, 'kind' | 'item'>,
): boolean {
  if (kind === EXCEPTION_KIND) return false;
  return offers.some((offer) => offer.kind === kind && offer.item === item && offer.pullRequest);
}

/** Returns the pull request for a request that was just approved. */
export function proposalOf(request: AccessRequest, atMs: number): Proposal<AccessChange> {
  const { id, user, kind, item, reason, decidedBy = '', decisionReason = '' } = request;
  const who = JSON.stringify(user);
  const what = JSON.stringify(item);
  return {
    key: proposalKeyOf(id),
    atMs,
    title: `Make access request ${id} permanent`,
    body: [
      `Gives ${code(user)} permanent access to ${code(kind)} ${code(item)}. **Merged ` +
        'access does not expire.**',
      '',
      `- Requested because: ${code(reason)}`,
      `- Temporary access approved by ${code(decidedBy)}: ${code(decisionReason)}`,
    ].join('\n'),
    summary:
      kind === ROLE_KIND
        ? `In roles.yaml, add ${who} to the users of ${item}.`
        : `In halos.yaml, add {kind: ${JSON.stringify(kind)}, item: ${what}} to the grants ` +
          `of User ${who}.`,
    change: { user, kind, item },
  };
}

/**
 * Adds the status of each approved request's proposal, and marks pending ones that will have one.
 */
export async function withProposals(
  store: Store,
  offers: readonly Offer[],
  infos: readonly RequestInfo[],
  isStale = false,
): Promise<RequestInfo[]> {
  const keys = infos
    .filter(({ decision }) => decision?.status === 'approved')
    .map(({ id }) => accessProposals.keyOf(proposalKeyOf(id)));
  const documents = keys.length === 0 || isStale ? [] : await store.documents(keys);
  const bodies = new Map(documents.map(({ id, body }) => [id, body]));
  return infos.map((info) => {
    const body = bodies.get(proposalKeyOf(info.id));
    if (body !== undefined) return { ...info, pullRequest: fromJson(body) as PullRequestInfo };
    return info.status === 'pending' && proposes(offers, info)
      ? { ...info, proposesPermanentAccess: true }
      : info;
  });
}
