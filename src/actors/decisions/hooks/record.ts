/**
 * Builds a hook call's audit record, in one of two forms. Normally it has the masked text. With
 * `allowedCommands: programs`, a plainly allowed command is recorded by its programs and an HMAC,
 * and its text goes into the activity log, where it can be erased. `verifyCommand` checks a text
 * against that HMAC.
 */

import { canonicalJson, type JsonObject } from '#audit/format/canonical-json.js';
import { COMMAND_BYTES_MAX, SUMMARY_DIGEST } from '#coding-agents/hooks/actions.js';
import { TARGET_FACTS } from '#coding-agents/hooks/facts.js';
import { fromJson } from '#runtime/json.js';
import type { Store } from '#storage/store.js';
import type { EvidenceRecorder } from '#storage/writes/audit-recorder.js';
import type { NormalizedDecide } from '../contract.js';
import { fittingRecord, type RecordedData } from '../exact-request.js';
import { decisionOf } from '../listed-approvals.js';
import type { HookActivity, VerifyCommand } from './contract.js';
import { RecordedHookCall } from './recorded-call.js';

const COMMAND_LABEL = 'hook-command';
const CONTENT_LABEL = 'hook-content';
/** The longest text kept: twice the longest command that `halod` sends, to leave room for masks. */
const TEXT_LENGTH_MAX = 2 * COMMAND_BYTES_MAX;
/** The context fields that repeat a part of the command. */
const TEXT_FIELDS = [
  'command',
  'args',
  'subcommands',
  'branch',
  'path',
  'homePath',
  'projectPath',
  'destinations',
  ...TARGET_FACTS,
];
/** The most targets recorded, which is more than one command line reaches in practice. */
const TARGETS_MAX = 20;
const OMITTED = '[omitted]';

export interface HookRecord extends RecordedData {
  readonly resourceId: string;
  /**
   * The targets of all the call's actions, if `context`, which is that of one action, lacks some.
   */
  readonly targets?: readonly string[];
  readonly activity: HookActivity;
}

export interface Recording {
  readonly recorder: EvidenceRecorder;
  /** The time of the audit record. */
  readonly atMs: number;
  /** Whether a command that was allowed without any condition is recorded by its programs. */
  readonly omitsText: boolean;
  /** Whether such a record has the targets of a known kind. */
  readonly keepTargets: boolean;
}

/**
 * Returns a hook call as it is recorded, with an HMAC in place of each digest of a file's content.
 * A reader of the log could otherwise hash guesses of a short file until one matches. The result
 * changes with the time, so bind approvals to `input` instead.
 */
export function withKeyedDigests(
  input: NormalizedDecide,
  recorder: EvidenceRecorder,
  atMs: number,
): NormalizedDecide {
  const text = input.hook && input.argumentsText;
  const keyed = text?.replace(
    SUMMARY_DIGEST,
    (digest) => `hmac:${recorder.hmac(CONTENT_LABEL, hashedText(atMs, digest))}`,
  );
  if (keyed === undefined || keyed === text) return input;
  return { ...input, arguments: fromJson(keyed) as JsonObject, argumentsText: keyed };
}

/**
 * Builds the record from `data`, the context and arguments that `recordedData` selected. It returns
 * the form without the command’s text if that is allowed, and otherwise the masked form. A "target"
 * is what a command acts on, such as `kubeContext=prod` or `host=db`.
 */
export function hookRecord(
  input: NormalizedDecide,
  data: RecordedData,
  { recorder, atMs, omitsText, keepTargets }: Recording,
): HookRecord {
  const call = new RecordedHookCall(input, recorder);
  const names = call.names('Program', 'Host');
  const { confirm = false, observed = null, confirmation } = input.hookOutcome ?? {};
  const isUnconditional = !confirm && !confirmation && (observed === null || observed === 'allow');
  if (omitsText && isUnconditional && call.command !== undefined) {
    // PostgreSQL can store neither a lone surrogate nor U+0000.
    const command = call.command
      .slice(0, TEXT_LENGTH_MAX)
      .toWellFormed()
      .replaceAll('\0', '\ufffd');
    const hmac = recorder.hmac(COMMAND_LABEL, hashedText(atMs, command));
    const fields = Object.entries(data.context).filter(([name]) => !TEXT_FIELDS.includes(name));
    const targets = keepTargets ? call.exactTargets().slice(0, TARGETS_MAX) : [];
    return {
      ...(targets.length > 0 && { targets }),
      context: Object.fromEntries(fields),
      arguments: { programs: call.names('Program'), hmac },
      resourceId: data.context['path'] === undefined ? call.resourceId : OMITTED,
      activity: { names: [...names, ...targets], command },
    };
  }
  const shown = fittingRecord(input, call.masked(data), recorder);
  const targets = call.hasOtherTargets && call.targets().slice(0, TARGETS_MAX);
  return {
    ...shown,
    ...(targets && { targets }),
    resourceId: call.resourceId,
    activity: { names },
  };
}

/** Whether the record masks or omits a part of the call. */
export function hidesPart(
  input: NormalizedDecide,
  { context, arguments: all, resourceId }: HookRecord,
  recorder: EvidenceRecorder,
): boolean {
  const { arguments: _declared, ...sent } = input.request.context ?? {};
  const { arguments: _recorded, ...shown } = context;
  const exact = { context: sent, all: input.arguments ?? null, id: input.request.resource.id };
  const masked = recorder.maskData({ context: shown, all, id: resourceId });
  return canonicalJson(masked) !== canonicalJson(exact);
}

/** Whether the command matches a record's HMAC. Null if the ref is not a decision that has one. */
export async function verifyCommand(
  store: Store,
  recorder: EvidenceRecorder,
  { ref, command }: VerifyCommand,
): Promise<boolean | null> {
  const decision = await decisionOf(store, ref);
  const { programs, hmac } = decision?.arguments ?? {};
  if (decision === undefined || programs === undefined || typeof hmac !== 'string') return null;
  return recorder.isHmac(COMMAND_LABEL, hashedText(Date.parse(decision.at), command), hmac);
}

/** An HMAC covers the time, so that running a guessed call does not reproduce a record's. */
function hashedText(atMs: number, text: string): string {
  return `${new Date(atMs).toISOString()}\n${text}`;
}
