/**
 * Warnings that a user must acknowledge before submitting an action. Any component in the form can
 * render a `Warning`. `Warnings` collects them next to the dialog's buttons, with a required
 * "Continue anyway" checkbox.
 */

import type { VNode } from 'preact';
import { useId, useLayoutEffect } from 'preact/hooks';
import { Store, useStore } from '../store.js';
import { Notice, type Parent } from './layout.js';

interface WarningProps extends Parent {
  readonly title: string;
  readonly tone?: 'warning' | 'danger';
}

const warnings = new Store<readonly (WarningProps & { readonly id: string })[]>([]);

/** Registers a warning while it is mounted, and renders nothing in its own place. */
export function Warning(props: WarningProps): null {
  const id = useId();
  useLayoutEffect(() => {
    warnings.set([...warnings.value, { id, ...props }]);
    return () => warnings.set(warnings.value.filter((one) => one.id !== id));
  });
  return null;
}

/** Shows all warnings. The checkbox is keyed by their titles, so a new warning clears it. */
export function Warnings({ needsAnswer }: { readonly needsAnswer: boolean }): VNode | null {
  const all = useStore(warnings);
  if (all.length === 0) return null;
  return (
    <div class="warnings">
      <div class="stack tight" role="status">
        {all.map(({ id, title, tone = 'warning', children }) => (
          <Notice key={id} tone={tone} title={title}>
            {children}
          </Notice>
        ))}
      </div>
      <label
        hidden={!needsAnswer}
        key={all
          .map(({ title }) => title)
          .sort()
          .join()}
      >
        <input type="checkbox" required={needsAnswer} /> Continue anyway
      </label>
    </div>
  );
}
