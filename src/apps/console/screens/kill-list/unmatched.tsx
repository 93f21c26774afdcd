/** Marks the kills that match nothing, which gateways acknowledge like any other. */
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

/** For the rows of a list, which share one request. */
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

/** Turns green only once the server has not marked the new kill. */
export function KillHeadline(props: { readonly target: Target; readonly message: string }): VNode {
  const { kind, id } = props.target;
  const { data } = useResource(api(UNMATCHED, { query: { kind, id } }));
  if (data?.items.length) return <UnmatchedNotice kind={kind} id={id} />;
  return <Notice tone={data ? 'ok' : 'neutral'} title={props.message} />;
}
