/**
 * Demo samples: a rule on trial, and an exception to an enforced rule. The commands are evaluated,
 * never run.
 */

import { EXCEPTION_KIND } from '#actors/requests/exception-kind.js';
import { operation } from '#client/api/operations.js';
import type { Sample } from './demo.js';
import { callHook } from './hooks.js';
import { laptopOf, userAt } from './people.js';

const PROPOSED = `@id("approve-production")
@approval("required")
@message("This may change production.")
permit (principal is Agent, action == Action::"shell:run", resource)
when { context has targets && context.targets.contains("prod") }
unless { context has readOnly && context.readOnly };
`;
/** The rule would hold the last three. `prod-copy` is the false alarm that a trial is to reveal. */
const TRIED = [
  [5, 'npm run lint'],
  [8, 'kubectl --context prod get pods'],
  [12, 'kubectl --context staging apply -f web.yaml'],
  [8, 'kubectl --context prod scale deploy/api --replicas 0'],
  [8, 'kubectl --context prod rollout restart deploy/web'],
  [13, 'kubectl --context prod-copy apply -f web.yaml'],
] as const;

export const trialSample: Sample = {
  policy: { 'production.cedar.trial': PROPOSED },
  async seed(demo) {
    for (const [user, command] of TRIED)
      await callHook(demo, laptopOf(demo, user), command, `demo-session-${user}`);
  },
};

const EXCEPTION = { rule: 'confirm-release', seconds: 28_800, reason: 'CI is down.' };
const EXEMPT_USER = 12;

/** Must follow `accessSample`, because it appends to that sample's list. */
export const exceptionSample: Sample = {
  policy: {
    'requests.yaml': `  - kind: ${EXCEPTION_KIND}
    item: ${EXCEPTION.rule}
    seconds: ${EXCEPTION.seconds}
`,
  },
  async seed(demo) {
    const publish = (): Promise<void> =>
      callHook(demo, laptopOf(demo, EXEMPT_USER), 'npm publish', 'demo-release');
    await publish();
    await demo.call(
      operation('POST /api/v1/exceptions', { body: { ...EXCEPTION, user: userAt(EXEMPT_USER) } }),
    );
    await publish();
  },
};
