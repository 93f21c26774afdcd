/** Lets a filter on calls take each value as `halo calls` and the console display it. */
import { GUEST_SENDERS, senderOf } from '#coding-agents/hooks/sender.js';
import { storedName } from '#summaries/displayed-names.js';
import { isRunNamed } from '#summaries/run-text.js';
import type { RecordedCall } from '../contract.js';
import type { CallFilter } from './call-store.js';

/** A tool's error is displayed in place of the outcome `ok`, but is stored in its own field. */
const TOOL_ERROR = 'tool_error';

type Filter = Pick<CallFilter, 'user' | 'agent' | 'outcome'>;

/** Converts labels such as `claude-code for ann` and `Policy denied` to the stored values. */
export function withStoredValues<Given extends Filter>(filter: Given): Given {
  const { user, agent, outcome } = filter;
  return {
    ...filter,
    ...(user && { user: storedName('user', user) }),
    ...(agent && { agent: storedName('agent', agent) }),
    ...(outcome && /^[A-Z]| /.test(outcome) && { outcome: outcomeCode(outcome) }),
  };
}

function outcomeCode(label: string): string {
  return label.toLowerCase().replaceAll(' ', '_');
}

export interface SplitFilter {
  readonly filter: CallFilter;
  /** Checks the part of the filter that no index serves. Undefined if there is no such part. */
  readonly keeps: ((call: RecordedCall) => boolean) | undefined;
}

interface UnindexedFilter {
  readonly run?: string | undefined;
  readonly key?: string | undefined;
}

/** Separates the displayed values that a record does not store in the field of their filter. */
export function splitFilter(whole: CallFilter, { run, key }: UnindexedFilter = {}): SplitFilter {
  const { agent, outcome } = whole;
  const isSender = GUEST_SENDERS.some((one) => one === agent);
  const isToolError = outcome === TOOL_ERROR;
  if (!isSender && !isToolError && (run ?? key) === undefined)
    return { filter: whole, keeps: undefined };
  return {
    filter: {
      ...whole,
      ...(isSender && { agent: undefined }),
      ...(isToolError && { outcome: 'ok' }),
    },
    keeps: (call) =>
      (key === undefined || call.key === key) &&
      (run === undefined || isRunNamed(call.run ?? {}, run)) &&
      (!isSender || call.agent === agent || senderOf(call) === agent) &&
      (!isToolError || call.toolError === true),
  };
}
