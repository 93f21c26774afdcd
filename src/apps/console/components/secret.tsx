/** Dialog parts for issuing a token or a credential, which the server returns only once. */

import type { VNode } from 'preact';
import type { Field } from './action.js';
import { Code } from './layout.js';

/** How long a rotated secret keeps working, in seconds. */
export const OVERLAP: Field = {
  name: 'overlap',
  label: 'The old one stops working',
  initial: '300',
  choices: [
    ['0', 'Immediately'],
    ['300', 'In 5 minutes'],
    ['3600', 'In 1 hour'],
  ],
};

/** Shows a new secret to copy. The console keeps it only while its dialog is open. */
export function Secret({ label, text }: { readonly label: string; readonly text: string }): VNode {
  return (
    <div class="stack tight">
      <Code label={label} text={text} />
      <p class="small">
        <strong>Copy it now.</strong> Halos will not show it again.
      </p>
    </div>
  );
}
