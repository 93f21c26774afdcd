/** Response schemas of the active policy. */

import { array, optional, string } from 'superstruct';
import { RULE_OUTCOMES } from '#actors/calls/rules/rule-counts.js';
import { RESULTS } from '#coding-agents/hooks/requests.js';
import { count, fields, name, time, word, yesOrNo } from '#http/schema/schema.js';
import { RULE_CHANGES, RULE_EFFECTS } from '#policy/rules.js';
import { callSummary } from '#summaries/schemas.js';

export const hookMode = fields({
  mode: word(['observe', 'enforce'], 'With `observe`, hooks enforce only kills and revocations.'),
  onOutage: word(['allow', 'deny'], 'What a hook does while no server responds.'),
});

export const policyCommit = fields({
  branch: name('The branch that `halo policy sync` deploys.'),
  commit: name('The commit of this replica’s active policy.'),
  checkedAt: time('When the branch was last fetched.'),
});

/** The active policy. Empty if the server has no policy directory. */
export const policySummary = fields({
  digest: optional(name('SHA-256 of all its files, in hexadecimal.')),
  acceptedAt: optional(time('When it replaced another policy.')),
  rules: optional(count('Its Cedar rules.')),
  hooks: optional(hookMode),
  directory: optional(string()),
  commit: optional(policyCommit),
});

const stoppedCalls = array(
  fields({
    outcome: word(RULE_OUTCOMES, 'As in the activity log, or the result of `POST /decisions`.'),
    calls: count('Calls with this outcome.'),
    lastAt: time('The latest of them.'),
  }),
);

export const policyRules = fields({
  digest: policySummary.schema.digest,
  since: time('The start of the counts: the first full hour of the last seven days.'),
  items: array(
    fields({
      id: name('The rule’s `@id`, or a built-in reason such as `no_policy_permits`.'),
      effect: optional(word(RULE_EFFECTS, 'Absent for a built-in reason or a removed rule.')),
      message: optional(string()),
      stopped: stoppedCalls,
    }),
  ),
  total: stoppedCalls,
});

/** In a request for an exception: the user's last call that the rule had stopped. */
export const stoppedCallField = { stoppedCall: optional(callSummary) };

const affected = fields({
  calls: count('Calls of every kind.'),
  users: count('The users who made them, and the agents that act for no user.'),
});

export const trialExample = fields({
  ref: name('The ref of the call’s decision.'),
  at: time('When it was decided.'),
  user: name('The user, or the agent if it acts for none.'),
  result: word(RESULTS, 'Under the active policy, as if hooks enforced it.'),
  proposed: word(RESULTS, 'Under the proposed policy.'),
  command: string(),
  targets: optional(string()),
});

/** The results of a trial. Without a trial, `files` is empty. */
export const policyTrial = fields({
  files: array(string()),
  valid: yesOrNo('False if `issues` has an error. No call is tried then.'),
  issues: array(
    fields({
      severity: string(),
      code: string(),
      file: string(),
      line: count('Starts at 1.'),
      column: count('Starts at 1.'),
      message: string(),
    }),
  ),
  since: optional(time('The first call since the trial was last edited.')),
  tried: affected,
  kinds: optional(
    fields({
      hook: count('The tried calls that came from the hooks of coding agents.'),
      model: count('Model calls.'),
      tool: count('MCP requests and tool calls, other than those of hooks.'),
      egress: count('Egress connections.'),
      other: count('Other decisions.'),
    }),
  ),
  skipped: count('Further calls, which were not tried because of load.'),
  stricter: affected,
  looser: affected,
  rules: array(
    fields({
      id: name('The rule’s `@id`.'),
      change: optional(word(RULE_CHANGES, 'Absent for a rule that the trial leaves as it is.')),
      matched: optional(count('The calls that it decided. With 0, the rule was not tried.')),
      stricter: affected,
      looser: affected,
      examples: optional(array(trialExample)),
    }),
  ),
});
