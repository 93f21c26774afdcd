/**
 * The schemas of the hook routes: the call that `halod hook` sends, its result, and a confirmation.
 */

import { array, optional, string } from 'superstruct';
import { damagedFiles } from '#actors/calls/schemas.js';
import { APPROVERS_MAX } from '#actors/decisions/hooks/approvers.js';
import { madeDecision } from '#actors/decisions/schemas.js';
import { EVENT_BYTES_MAX } from '#audit/format/format.js';
import {
  ACTIONS_MAX,
  ARGS_MAX,
  COMMAND_BYTES_MAX,
  type LocalAction,
  PATH_LENGTH_MAX,
  RESOURCE_TYPES,
} from '#coding-agents/hooks/actions.js';
import { RESULTS } from '#coding-agents/hooks/requests.js';
import { CODING_AGENTS } from '#coding-agents/names.js';
import {
  count,
  fields,
  integerBetween,
  jsonObject,
  listOf,
  name,
  opaque,
  textLike,
  time,
  word,
  yesOrNo,
} from '#http/schema/schema.js';
import { callSummary } from '#summaries/schemas.js';
import { secretFormat } from '../secret-format-schema.js';
import { actionFacts } from './facts.js';

/** The clients' hook timeout. */
const WAIT_SECONDS_MAX = 600;

export const client = word(CODING_AGENTS, 'The client. On a device, it is also the agent’s name.');
export const session = textLike(
  /^[!-~]{1,128}$/,
  '1 to 128 visible ASCII characters',
  'The client’s session ID.',
);
export const onOutage = word(['deny', 'allow'], 'What to do while no server responds.');

const action = fields({
  action: word(Object.keys(RESOURCE_TYPES) as LocalAction['action'][], 'The action ID.'),
  resource: opaque(COMMAND_BYTES_MAX, 'The program, absolute path, host or tool.'),
  command: optional(opaque(COMMAND_BYTES_MAX, 'One simple command, without quotes.')),
  args: optional(listOf(string(), 0, ARGS_MAX)),
  inside: optional(yesOrNo('Whether the file is in the project.')),
  computed: optional(yesOrNo('Whether part of it is known only at run time.')),
  ...actionFacts,
});

export const hookCall = fields({
  agent: client,
  session,
  tool: name('The client’s name for the tool.'),
  directory: opaque(PATH_LENGTH_MAX, 'The working directory.'),
  project: opaque(PATH_LENGTH_MAX, 'The session’s project.'),
  repository: optional(name('The directory’s repository, such as `github.com/acme/shop`.')),
  arguments: jsonObject('What an approval is bound to, such as the whole command.'),
  /** Empty for a tool whose calls a gateway authorizes. SQL in `arguments` is still decided. */
  actions: listOf(action, 0, ACTIONS_MAX),
  canConfirm: optional(yesOrNo('Whether the client can ask its user.')),
  checkout: optional(
    textLike(/^[0-9a-f]{40,64}$/, 'a commit ID', 'In a job: the commit that is checked out.'),
  ),
  waitSeconds: optional(
    integerBetween(0, WAIT_SECONDS_MAX, 'In a job: how long the hook would wait for an approver.'),
  ),
});

export const approvers = listOf(
  opaque(EVENT_BYTES_MAX, 'A user, or `group NAME`, that `roles.yaml` lets approve the call.'),
  0,
  APPROVERS_MAX,
);

const { ref, approval, mandate, message } = madeDecision.schema;

export const hookResult = fields({
  decision: word(RESULTS, 'With `confirm`, the client must ask its user.'),
  reasons: array(string()),
  ref: optional(ref),
  approval,
  mandate,
  message,
  action: optional(name('The action that determined the result.')),
  resource: optional(fields({ type: name('The entity type.'), id: name('The entity ID.') })),
  observed: optional(word(RESULTS, 'In observe mode: the result that would have applied.')),
  onOutage: optional(onOutage),
  link: optional(
    opaque(EVENT_BYTES_MAX, 'Where the user confirms a denied call, or sees one that waits.'),
  ),
  approvers: optional(approvers),
  secretFormats: optional(array(secretFormat)),
});

export const confirmation = fields({
  status: word(['pending', 'confirmed', 'used'], 'With `confirmed`, the call can run once.'),
  agent: client,
  device: name('The device ID.'),
  tool: hookCall.schema.tool,
  directory: hookCall.schema.directory,
  repository: hookCall.schema.repository,
  arguments: jsonObject('Such as the whole command.'),
  message,
  summary: optional(callSummary),
  expiresAt: time('The deadline to confirm and repeat the call.'),
});

export const verifiedCommand = fields({
  command: opaque(EVENT_BYTES_MAX, 'The text that was checked.'),
  verified: yesOrNo('Whether the hash in the audit record is that of this text.'),
});

export const erasedCommands = fields({
  erased: count('The number of calls whose text was erased.'),
  ref: name('The ref of the erasure’s audit record.'),
  damagedFiles,
});
