import type { VNode } from 'preact';
import { path } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import type { Budget, Subject } from '../../api/types.js';
import { type Action, type Field, REASON } from '../../components/action.js';
import { useDebounced } from '../../components/filters.js';
import { Notice } from '../../components/layout.js';
import { amount, inputAmount, storedAmount } from '../../text/format.js';
import { isUnknown, useCheckedName, useFindings } from '../kill-list/preview.js';
import { subjectKind, subjectNoun } from './subject-kind.js';

const SUBJECT_HINTS = {
  user: 'The user’s name.',
  team: 'The team’s name.',
  agent: 'The agent’s name.',
  device: 'The device’s ID.',
  root: 'The ID of the first agent token of a delegation chain.',
  all: 'All callers share the subject “all”.',
  unknown: 'The user, team or agent, exactly as gateways report it.',
};

const unitName = ({ unit }: Budget): string => (unit === 'microusd' ? 'US dollars' : unit);
const stepOf = ({ unit }: Budget): number => inputAmount(1, unit);

function targetOf({ name, unit }: Budget, { subject, used, limit }: Subject): [string, string] {
  return [subject, `${amount(used, unit)} of ${amount(limit, unit)} used in ${name}`];
}

function subjectField(budget: Budget): Field {
  const hint = SUBJECT_HINTS[subjectKind(budget) ?? 'unknown'];
  return {
    name: 'subject',
    label: 'Subject',
    hint,
    ...(budget.per === 'all' && { initial: 'all' }),
  };
}

function defaultLimit({ limit, unit, teamLimits }: Budget): string {
  return amount(limit, unit) + (teamLimits?.length ? ', or the paying team’s limit' : '');
}

/** The server accepts an override for any name, so a misspelled one would look like a success. */
function UnknownSubjectWarning(props: { readonly budget: Budget; readonly typed: string }): VNode {
  const { budget } = props;
  const subject = useDebounced(props.typed);
  const kind = subjectKind(budget);
  const url = subject === '' ? undefined : path`/budgets/${budget.name}?explain=${subject}`;
  const usage = useResource<Subject>(url, 0).data;
  const canLookUp = kind !== undefined && kind !== 'root' && kind !== 'all';
  const { isKnown } = useFindings({ kind: kind ?? '', id: canLookUp ? subject : '' });
  const checked = useCheckedName({ kind: kind ?? '', id: subject });
  const isUnlisted = canLookUp
    ? isUnknown(checked, isKnown)
    : !(kind === 'all' && subject === 'all');
  return (
    <div aria-live="polite">
      {usage?.used === 0 && isUnlisted && (
        <Notice tone="warning" title={`Halos has not seen this ${subjectNoun(budget)}`}>
          {checked?.suggestion && <strong>Did you mean {checked.suggestion}? </strong>}
          It has no usage in this period. Check the spelling: a limit for a misspelled name has no
          effect. You can still set it.
        </Notice>
      )}
    </div>
  );
}

/** Without a subject, the dialog asks for one. */
export function override(budget: Budget, of?: Subject): Action<Subject> {
  const { name, unit } = budget;
  const limitField: Field = {
    name: 'limit',
    label: `New limit in ${unitName(budget)}`,
    hint: `The default is ${defaultLimit(budget)}.`,
    initial: String(inputAmount((of ?? budget).limit, unit)),
    number: { min: 0, step: stepOf(budget) },
  };
  const choices = [
    ['', 'Until removed'],
    ['1', '1 day'],
    ['7', '7 days'],
    ['30', '30 days'],
  ] as const;
  return {
    title: 'Override a limit',
    verb: 'Set limit',
    ...(of && { target: targetOf(budget, of) }),
    fields: [
      ...(of ? [] : [subjectField(budget)]),
      limitField,
      { name: 'days', label: 'Duration', choices },
      REASON,
    ],
    preview: ({ subject = of?.subject ?? '' }) => (
      <UnknownSubjectWarning budget={budget} typed={subject} />
    ),
    request: ({ subject = of?.subject ?? '', limit = '', days, reason }, startMs) => {
      const until = days ? new Date(startMs + Number(days) * 86_400_000).toISOString() : undefined;
      const body = { limit: storedAmount(limit, unit), until, reason };
      return { method: 'PUT', url: path`/budgets/${name}/limits/${subject}`, body };
    },
    done: ({ subject = of?.subject, limit = '' }) =>
      `The limit of ${subject} is now ${amount(storedAmount(limit, unit), unit)}`,
  };
}

export function removeOverride(budget: Budget, of: Subject): Action {
  const covered = of.ownLimit?.revertsTo ? ', because earlier overrides are removed too' : '';
  return {
    title: 'Remove this override',
    verb: 'Remove override',
    isDestructive: true,
    target: targetOf(budget, of),
    effect: `The default limit (${defaultLimit(budget)}) applies again${covered}.`,
    request: () => ({ method: 'DELETE', url: path`/budgets/${budget.name}/limits/${of.subject}` }),
    done: `Removed the override of ${of.subject}`,
  };
}

export function adjust(budget: Budget, of: Subject): Action<{ applied: number; used: number }> {
  const { name, unit } = budget;
  const hint = 'A negative amount is a credit.';
  return {
    title: 'Adjust usage',
    verb: 'Adjust',
    target: targetOf(budget, of),
    fields: [
      {
        name: 'amount',
        label: `Amount in ${unitName(budget)}`,
        hint,
        number: { step: stepOf(budget) },
      },
      REASON,
    ],
    request: (values) => {
      const body = {
        ...values,
        subject: of.subject,
        amount: storedAmount(values.amount ?? '', unit),
      };
      return { method: 'POST', url: path`/budgets/${name}/adjust`, body };
    },
    done: `Adjusted the usage of ${of.subject}`,
    result: ({ applied, used }) => (
      <p>
        Applied {amount(applied, unit)}. Usage is now {amount(used, unit)}.
      </p>
    ),
  };
}
