/** The buttons that kill a target or lift its kill, for any screen that shows the target. */

import type { VNode } from 'preact';
import { api } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import { ActionButton } from '../../components/action.js';
import type { Parent } from '../../components/layout.js';
import { kill } from './actions.js';
import { lift } from './lift-action.js';
import { type Target, useKillEntry } from './preview.js';

type NamedTarget = Target & { readonly name?: string | undefined };

/** Lifts the kill that the page shows, and no later one. */
export function LiftButton({ kind, id, name, children }: NamedTarget & Parent): VNode | null {
  const list = useResource(api('GET /api/v1/kill-list')).data;
  if (list === undefined) return null;
  return (
    <ActionButton needs="admin" action={lift({ kind, id }, list, name)}>
      {children}
    </ActionButton>
  );
}

/** Offers to kill the target, or to lift its kill. */
export function KillToggle({ kind, id, name }: NamedTarget): VNode {
  const target = { kind, id };
  return useKillEntry(target) ? (
    <LiftButton {...target} name={name}>
      Lift kill
    </LiftButton>
  ) : (
    <ActionButton needs="admin" action={kill(target, name)}>
      Kill {kind}
    </ActionButton>
  );
}
