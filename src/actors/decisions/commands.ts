/**
 * `halo check | approvals | approve | deny | withdraw`. All run against a server, and all but
 * `approvals` also directly on storage.
 */

import { REF_PATTERN } from '#audit/format/format.js';
import { resolveEntity } from '#command-line/api/device-name.js';
import { LIMIT, limitOf } from '#command-line/api/pages.js';
import { readAs } from '#command-line/api/read-response.js';
import {
  ONE_SHOT_OPTIONS,
  type OneShotLocation,
  oneShotLocation,
} from '#command-line/options/data-location.js';
import type { GivenOptions, OptionSpec } from '#command-line/options/option-table.js';
import { REASON_OPTION, reasonOf } from '#command-line/options/reason-option.js';
import {
  type CommandOutput,
  type CommandSpec,
  Offline,
  type Output,
} from '#command-line/program/command.js';
import { factsText } from '#command-line/program/console.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { name } from '#http/schema/schema.js';
import { checkedArguments } from '#policy/request/arguments.js';
import { entityNamed } from '#policy/request/entity-name.js';
import { canonicalRequest, type PolicyRequest } from '#policy/request/request.js';
import type { Ask } from '#runtime/actors/contract.js';
import { parseObject } from '#runtime/json.js';
import { adminParty } from '#storage/writes/audit-event-kinds.js';
import { settle } from './approval-flow.js';
import { listApprovals, revealRequest } from './approvals-command.js';
import type { DecisionCaller } from './callers.js';
import type { Decide } from './contract.js';
import { decide } from './decision-flow.js';
import { mandateId } from './mandates/schemas.js';
import { approvalStatus, madeDecision } from './schemas.js';

/** The audit refs and output of a command that ran without a server. */
export interface Done {
  readonly refs: readonly string[];
  /** `pending`: the audit events are durable but not chained yet. */
  readonly shown: (pending: boolean) => CommandOutput;
}

/**
 * Opens storage directly, runs `work`, and chains the refs that it returns. Injected, because it
 * depends on the whole server.
 */
export type WithDecisions = (
  place: OneShotLocation,
  output: Output,
  work: (ask: Ask, caller: DecisionCaller) => Promise<Done>,
) => Promise<CommandOutput>;

const CHECK_OPTIONS: ReadonlyArray<OptionSpec<string>> = [
  { name: 'attrs', value: 'JSON', help: 'Attributes of the resource' },
  { name: 'context', value: 'JSON', help: 'Context that policies can read' },
  { name: 'approval', value: 'REF', help: 'Redeem this approved decision' },
  { name: 'mandate', value: 'ID', help: 'Redeem this mandate if the request needs approval' },
  { name: 'arguments', value: 'JSON', help: 'All arguments of a tool call' },
];

const checkCommand = (withDecisions: WithDecisions): CommandSpec => ({
  usage: 'check <principal> <action> <resource>',
  description:
    'Check whether a principal may perform an action, such as Agent::a tool:call Tool::search',
  options: [...CHECK_OPTIONS, ...ONE_SHOT_OPTIONS],
  prepare: (call) => {
    const place = oneShotLocation(call.given);
    const request = readRequest(call.words, call.given);
    const redeemed = readExtras(call.given);
    if (place === undefined) {
      return async (api, output) => {
        const principal = await resolveEntity(api, request.principal, output);
        const body = { ...request, principal, ...redeemed };
        return shownDecision(await api.call('POST /api/v1/decisions', { body }));
      };
    }
    return new Offline((output) =>
      withDecisions(place, output, async (ask, caller) => {
        const asked = { request: canonicalRequest(request), caller, ...redeemed };
        const decided = await decide(ask, asked);
        return {
          refs: [decided.ref],
          shown: (pending) => shownDecision({ ...decided, pending }),
        };
      }),
    );
  },
});

const SETTLING = {
  approve: 'Approve a decision that needs approval',
  deny: 'Deny a decision that needs approval',
  withdraw: 'Withdraw an unredeemed approval or a pending approval request',
} as const;

function settleCommand(word: keyof typeof SETTLING, withDecisions: WithDecisions): CommandSpec {
  return {
    usage: `${word} <ref>`,
    description: SETTLING[word],
    options: [
      { ...REASON_OPTION, help: 'Reason, for the audit log and the requester (required)' },
      ...ONE_SHOT_OPTIONS,
    ],
    prepare: ({ words, given }) => {
      const ref = refOf(words[0] ?? '');
      const place = oneShotLocation(given);
      const reason = named('--reason', reasonOf(given));
      if (place === undefined) {
        const input = { path: { ref }, body: { reason } };
        return async (api) =>
          shownApproval(await api.call(`POST /api/v1/decisions/{ref}/${word}`, input));
      }
      return new Offline((output) =>
        withDecisions(place, output, async (ask, { id }) => {
          const by = adminParty(id);
          const settled = await settle(ask, word, { ref, by, reason });
          const { status, by: whose, atMs, expiresAtMs } = settled.approval;
          const shown = shownApproval({
            status,
            by: whose,
            at: atMs === undefined ? undefined : new Date(atMs).toISOString(),
            expiresAt: new Date(expiresAtMs).toISOString(),
          });
          return {
            refs: settled.ref === undefined ? [] : [settled.ref],
            shown: () => ({ ...shown, hasFailed: !settled.isDone }),
          };
        }),
      );
    },
  };
}

const APPROVALS: CommandSpec = {
  usage: 'approvals',
  description: 'List decisions that are waiting for approval',
  options: [
    LIMIT,
    { name: 'reveal', value: 'REF', help: 'Show one request unmasked; recorded in the audit log' },
  ],
  prepare: ({ given }) => {
    const revealed = given.text('reveal');
    const ref = revealed === undefined ? undefined : refOf(revealed);
    if (ref !== undefined) return (api) => revealRequest(api, ref);
    const limit = limitOf(given);
    return (api) => listApprovals(api, limit);
  },
};

export function decisionCommands(withDecisions: WithDecisions): readonly CommandSpec[] {
  const settling = (['approve', 'deny', 'withdraw'] as const).map((word) =>
    settleCommand(word, withDecisions),
  );
  return [checkCommand(withDecisions), APPROVALS, ...settling];
}

function refOf(word: string): string {
  const ref = word.trim();
  if (REF_PATTERN.test(ref)) return ref;
  throw new UsageError(
    `${ref} is not a valid ref (ev_ followed by a UUID); \`halo approvals\` lists the pending ones`,
  );
}

function readRequest(
  words: readonly string[],
  given: GivenOptions<string>,
): Pick<PolicyRequest, 'principal' | 'action' | 'resource' | 'context'> {
  const [principal = '', action = '', resource = ''] = words.map((text) => text.trim());
  const attrs = jsonObject(given, 'attrs');
  const context = jsonObject(given, 'context');
  return {
    principal: entity(principal),
    action: named('the action', action),
    resource: { ...entity(resource), ...(attrs === undefined ? {} : { attrs }) },
    ...(context === undefined ? {} : { context }),
  };
}

function readExtras(
  given: GivenOptions<string>,
): Pick<Decide, 'approval' | 'mandate' | 'arguments'> {
  const approval = given.text('approval')?.trim();
  const mandate = given.text('mandate')?.trim();
  const all = jsonObject(given, 'arguments');
  if (approval !== undefined && mandate !== undefined) {
    throw new UsageError('specify either --approval or --mandate');
  }
  const [failure] = mandate === undefined ? [] : mandateId.validate(mandate);
  if (failure !== undefined) throw new UsageError(`--mandate must be ${failure.message}`);
  return {
    ...(approval === undefined ? {} : { approval }),
    ...(mandate === undefined ? {} : { mandate }),
    ...(all === undefined ? {} : { arguments: checkedArguments(all) }),
  };
}

function entity(text: string): { type: string; id: string } {
  const found = entityNamed(text);
  if (found === undefined)
    throw new UsageError('principal and resource must have the form Type::id');
  return { type: found.type, id: named('an ID', found.id) };
}

function jsonObject(given: GivenOptions<string>, name: string): PolicyRequest['context'] {
  const text = given.text(name);
  if (text === undefined) return undefined;
  const value = parseObject(text);
  if (value !== undefined) return value as PolicyRequest['context'];
  throw new UsageError(`--${name} must be a JSON object`);
}

/**
 * Returns the text if it is a valid name. This is the server's validation, so that offline commands
 * write equally valid audit records.
 */
export function named(what: string, text: string): string {
  const [failure] = name(what).validate(text);
  if (failure === undefined) return text;
  throw new UsageError(`${what} must be ${failure.message}`);
}

function shownDecision(value: unknown): CommandOutput {
  const { decision, reasons, ref, pending, approval, mandate, message } = readAs(
    madeDecision,
    value,
  );
  const text = factsText([
    ['decision', decision],
    ['reasons', reasons.join(', ')],
    ...(message === undefined ? [] : [['message', message] as const]),
    ['ref', ref],
    ...(approval === undefined ? [] : [['approval', approval] as const]),
    ...(mandate === undefined ? [] : [['mandate', mandate] as const]),
    ['chained', pending ? 'soon' : 'yes'],
  ]);
  return { value, text, hasFailed: decision !== 'allow' };
}

function shownApproval(value: unknown): CommandOutput {
  const { status, by = '', at = '', expiresAt } = readAs(approvalStatus, value);
  const text = factsText([
    ['status', status],
    ['by', by],
    ['at', at],
    ['expires', expiresAt],
  ]);
  return { value, text };
}
