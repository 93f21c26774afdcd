/**
 * Reads a coding agent's `PreToolUse` event, and turns it into the request that the hook sends to
 * the server: the actions that the tool call would perform, and where it runs.
 */

import { existsSync, readlinkSync } from 'node:fs';
import { basename, dirname, isAbsolute, join, resolve } from 'node:path';
import { UnusableCall } from '#coding-agents/hooks/actions.js';
import {
  fieldsOf,
  HOOK_EVENT_BYTES_MAX,
  type ReportedCall,
  requireWithinLimit,
} from '#coding-agents/hooks/event-fields.js';
import type { FileChange } from '#coding-agents/hooks/file-changes.js';
import { gatewayCall } from '#coding-agents/hooks/gateway-calls.js';
import { type ReplacingCall, withReplacedFiles } from '#coding-agents/hooks/replaced-files.js';
import { builtInCall, localCall, toolId } from '#coding-agents/hooks/tool-calls.js';
import { CODING_AGENTS, type CodingAgent } from '#coding-agents/names.js';
import type { ToolEvent } from '#coding-agents/parts/hook.js';
import { HOOK_PARTS } from '#coding-agents/registry/hook.js';
import { parseObject } from '#runtime/json.js';
import { readCapped } from '#runtime/read-capped.js';
import { attempt } from '../attempt.js';
import { Authorship } from './authorship.js';
import { exists, realPathOf, statsOf } from './disk.js';
import { type EventSource, goesToGateway } from './gateway-route.js';
import { repositoryName } from './remote.js';
import { LocalRepositories } from './repositories.js';
import { SessionActivity } from './session-activity.js';
import { workspaceOf } from './workspace.js';

/** The most links that are followed in one path, as in Linux. */
const LINKS_MAX = 40;

export interface HookBody extends ReportedCall {
  readonly repository?: string;
  /** In a job: the commit that is checked out. */
  readonly checkout?: string;
  /** In a job: how long the hook would wait for an approver. */
  readonly waitSeconds?: number;
  /** The program that sent the event, if that is not `agent`. It is sent as a header. */
  readonly sender?: string;
  /** The indexes of the actions that replace a whole file. They are sent in the query. */
  readonly replaces?: readonly number[];
}

/** What a call would do to the content of files. It stays on the device. */
export interface CallChanges {
  /** The changes, once for each language in which the call was read. */
  readonly readings: readonly (readonly FileChange[])[];
  readonly projects: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
}

export async function readEvent(input: NodeJS.ReadableStream): Promise<string> {
  const tooLarge = (): Error => new UnusableCall('the event is larger than 16 MiB');
  return (await readCapped(input, HOOK_EVENT_BYTES_MAX, tooLarge)).toString();
}

export interface SentEvent extends ToolEvent {
  /** The agent whose adapter reads the event. */
  readonly adapter: CodingAgent;
  /** The agent that the server evaluates as the principal. */
  readonly agent: CodingAgent;
  readonly authorship: Authorship;
}

/**
 * Parses an event with the adapter of the agent that sent it. Throws `UnusableCall`.
 *
 * The sender is usually `source.client`, for which the hook was installed. But some agents also run
 * the hooks in another agent's settings. Such a guest is evaluated under its own name once it has a
 * settings file of its own. Until then the policy may not declare it, so it is evaluated as
 * `source.client`, whose kills then stop it too.
 */
export function parseEvent(text: string, source: EventSource): SentEvent {
  const { client, home, environment } = source;
  const parsed = parseObject(text.trim());
  if (parsed === undefined) throw new UnusableCall('the event is not a JSON object');
  const adapter =
    CODING_AGENTS.find((one) => HOOK_PARTS[one].isGuestEvent?.(parsed, environment)) ?? client;
  const hookPart = HOOK_PARTS[adapter];
  const isSetUp =
    adapter !== client && existsSync(hookPart.files.userFiles(home, environment).file);
  const event = hookPart.toolEventOf(parsed, source);
  const session = hookPart.timeline.sessionOf({ ...parsed, ...event.fields }, source);
  const statePath = source.state?.path;
  const authorship = new Authorship(
    statePath,
    new SessionActivity(statePath, session, hookPart.timeline),
  );
  return { adapter, agent: isSetUp ? adapter : client, authorship, ...event };
}

/** Returns only the request of `analyzeEvent`. */
export async function bodyOf(
  textOrEvent: string | SentEvent,
  source: EventSource,
): Promise<HookBody> {
  return (await analyzeEvent(textOrEvent, source)).body;
}

/**
 * Builds the request for an event: its actions, such as `shell:run` and `file:write`, and its
 * directory and repository. An MCP call that a gateway will decide is reported without actions of
 * its own. Inspects the disk, and rejects with `UnusableCall`.
 */
export async function analyzeEvent(
  textOrEvent: string | SentEvent,
  source: EventSource,
): Promise<{ body: HookBody; changes: CallChanges }> {
  const { home, environment } = source;
  const sentEvent = typeof textOrEvent === 'string' ? parseEvent(textOrEvent, source) : textOrEvent;
  const { fields: event, start, canConfirm, mayUseGateway, server, adapter, agent } = sentEvent;
  const sender = sentEvent.sender ?? (adapter === agent ? undefined : adapter);
  const { tool, session, directory, input } = fieldsOf(event, isAbsolute);
  const { authorship, hasOtherEnvironment } = sentEvent;
  const position = { cwd: directory, start, authorship, hasOtherEnvironment };
  const readings: FileChange[][] = [];
  const newChangeList = (): FileChange[] => {
    const changes: FileChange[] = [];
    readings.push(changes);
    return changes;
  };
  const workspace = { ...workspaceOf(position, input, source, realPath), newChangeList };
  const toolCall: ReplacingCall =
    mayUseGateway && (await goesToGateway({ tool, directory, server }, source))
      ? gatewayCall(tool, input)
      : withReplacedFiles(workspace, hasContent, (one) => localCall(adapter, tool, input, one));
  const aliasActions = (sentEvent.otherNames ?? []).map(
    (name) => ({ action: 'tool:call', resource: toolId(adapter, name) }) as const,
  );
  const attachmentReads = (sentEvent.attachments ?? []).flatMap(
    (path) => builtInCall({ kind: 'read', key: 'path' }, { path }, workspace).actions,
  );
  const call = {
    actions: [...toolCall.actions, ...aliasActions, ...attachmentReads],
    arguments: toolCall.arguments,
  };
  requireWithinLimit(call);
  const repository = repositoryName(workspace.directory, home);
  const checkout =
    source.job && new LocalRepositories(source.environment).head(workspace.directory);
  const located = {
    directory: workspace.directory,
    project: workspace.projects[0] ?? directory,
    ...(repository && { repository }),
    ...(checkout && { checkout }),
    ...(sender && { sender }),
    ...(toolCall.replaces && { replaces: toolCall.replaces }),
  };
  return {
    body: { ...call, agent, session, tool, ...located, canConfirm },
    changes: { readings, projects: workspace.projects, environment },
  };
}

function hasContent(path: string): boolean {
  return (statsOf(realPathOf(path))?.size ?? 0) > 0;
}

/** Resolves links, including one to a file that does not exist yet, which a write would create. */
function realPath(path: string, links = 0): string {
  if (exists(path)) return realPathOf(path);
  if (dirname(path) === path) return path;
  const parent = realPath(dirname(path), links);
  const inRealParent = join(parent, basename(path));
  const target = links < LINKS_MAX ? attempt(() => readlinkSync(inRealParent)) : undefined;
  return target === undefined ? inRealParent : realPath(resolve(parent, target), links + 1);
}
