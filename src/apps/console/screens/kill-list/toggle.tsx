import type { VNode } from 'preact';
import { ActionButton } from '../../components/action.js';
import { kill, lift } from './actions.js';
import { type Target, useKillEntry } from './preview.js';

/** Offers to kill the target, or to lift its kill. */
export function KillToggle({ kind, id, name }: Target & { readonly name?: string }): VNode {
  const target = { kind, id };
  return useKillEntry(target) ? (
    <ActionButton needs="admin" action={lift(target, name)}>
      Lift kill
    </ActionButton>
  ) : (
    <ActionButton needs="admin" action={kill(target, name)}>
      Kill {kind}
    </ActionButton>
  );
}
