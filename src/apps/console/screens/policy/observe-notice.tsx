import type { VNode } from 'preact';
import { Notice, type Parent } from '../../components/layout.js';
import { counted } from '../../text/format.js';
import { callsIn, observed, useRules } from './counts.js';

/** States that hooks only observe. That is a normal stage of a rollout, so it is not a warning. */
export function ObserveNotice({ children }: Parent): VNode {
  const total = useRules().data?.total;
  const calls = total && counted(callsIn(observed(total)), 'call');
  return (
    <Notice tone="info" title="Hooks only observe: the policy stops no command">
      Coding agents can run any command and read any file, unless they are killed.{' '}
      {calls && `In the last 7 days, enforcement would have stopped ${calls}. `}
      {children}
    </Notice>
  );
}
