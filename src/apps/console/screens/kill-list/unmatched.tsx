/**
 * Warns of kills whose target matches nothing that Halos knows. Gateways acknowledge such a kill
 * like any other, so it would otherwise look effective.
 */

import type { VNode } from 'preact';
import { api } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import { Badge, Notice } from '../../components/layout.js';
import type { Target } from './preview.js';

const UNMATCHED = 'GET /api/v1/names/kills';

function useDetail({ kind, id }: Target, query: Partial<Target> = {}): string | undefined {
  const items = useResource(api(UNMATCHED, { query })).data?.items;
  return items?.find((one) => one.kind === kind && one.id === id)?.detail;
}

/** The mark in a row of the kill list. All rows share one request. */
export function UnmatchedMark({ kind, id }: Target): VNode | null {
  const detail = useDetail({ kind, id });
  if (detail === undefined) return null;
  return (
    <div class="small">
      <Badge tone="warning">Matches nothing</Badge> {detail}
    </div>
  );
}

export function UnmatchedNotice({ kind, id }: Target): VNode | null {
  const detail = useDetail({ kind, id }, { kind, id });
  if (detail === undefined) return null;
  return (
    <Notice tone="warning" title="This kill matches nothing">
      {detail} The kill is saved; keep it only if the target is yet to appear.
    </Notice>
  );
}

/**
 * A new kill's success message. It turns green only if the server does not list it as unmatched.
 */
export function KillHeadline(props: { readonly target: Target; readonly message: string }): VNode {
  const { kind, id } = props.target;
  const { data } = useResource(api(UNMATCHED, { query: { kind, id } }));
  if (data?.items.length) return <UnmatchedNotice kind={kind} id={id} />;
  return <Notice tone={data ? 'ok' : 'neutral'} title={props.message} />;
}
