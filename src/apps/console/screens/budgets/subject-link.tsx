import type { VNode } from 'preact';
import type { Budget } from '../../api/types.js';
import { useDevice } from '../devices/names.js';
import { budgetHref } from './feature.js';

interface Props {
  readonly budget: Budget;
  readonly subject: string;
  readonly label: string | undefined;
}

/** Shows a device or an API key by its name and owner, because the subject is only its ID. */
export function SubjectLink({ budget, subject, label = subject }: Props): VNode {
  const device = useDevice({ kind: budget.per ?? '', id: subject });
  return (
    <a href={budgetHref(budget.name, subject)}>
      {device ? `${device.name} of ${device.user}` : label}
    </a>
  );
}
