import type { ComponentProps, VNode } from 'preact';
import type { Budget } from '../../api/types.js';
import { ActionButton } from '../../components/action.js';
import { lazyCard } from '../../lazy-card.js';
import { revokeToken } from '../agents/actions.js';
import { keyHref } from '../api-keys/feature.js';
import { killOfUnknownKind } from '../kill-list/actions.js';
import type { KillToggle } from '../kill-list/toggle.js';

const LazyKillToggle = lazyCard<ComponentProps<typeof KillToggle>>('kill-list', 'KillToggle');

import { subjectKind } from './subject-kind.js';

interface Props {
  readonly budget: Budget;
  readonly subject: string;
}

/**
 * The button that stops a budget's subject, by a kill or a revocation. If the subject's kind is
 * unknown, the dialog asks for it, because a kill of the wrong kind blocks nothing.
 */
export function StopSubject({ budget, subject }: Props): VNode | null {
  const kind = subjectKind(budget);
  if (kind === 'all') return null;
  if (kind === 'root') return <ActionButton needs="admin" action={revokeToken(subject)} />;
  if (kind === 'key') {
    // A key cannot be killed, but its page can revoke it.
    return (
      <a class="button" href={keyHref(subject)}>
        Show API key
      </a>
    );
  }
  if (kind !== undefined) return <LazyKillToggle kind={kind} id={subject} />;
  return (
    <ActionButton needs="admin" action={killOfUnknownKind(subject)}>
      Kill subject
    </ActionButton>
  );
}
