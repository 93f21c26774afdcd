import type { VNode } from 'preact';
import type { TrialDetails } from '../../api/types.js';
import { Named } from '../../components/layout.js';
import { sentenceCase } from '../../text/format.js';

/** Links to the pull request, or describes the change if there is none. */
export function PullRequest({
  of,
}: {
  readonly of: NonNullable<TrialDetails['pullRequest']>;
}): VNode {
  const state = of.state === 'manual' ? 'Make this change by hand' : sentenceCase(of.state);
  return (
    <Named sub={of.error ?? of.change}>
      {of.url ? (
        <a href={of.url} target="_blank" rel="noopener noreferrer">
          {state}
        </a>
      ) : (
        state
      )}
    </Named>
  );
}
