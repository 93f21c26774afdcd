/**
 * What `halod hook` needs to know about Codex: how to read its events, what each built-in tool
 * does, and how to respond.
 */
import { requireKnownFormat } from '../hooks/event-format.js';
import { decisionOutput, noticeOutput } from '../hooks/output.js';
import type { HookEvent, HookPart, HookProcess, Tool } from '../parts/hook.js';
import { FILES } from './files.js';
import { product } from './product.js';
import { timeline } from './timeline.js';
import { isExecSession, turnStateOf } from './transcript.js';

const TOOLS = new Map<string, Tool>([
  // Codex reports every shell under this name.
  ['Bash', { kind: 'shell', key: 'command', language: 'either' }],
  ['view_image', { kind: 'read', key: 'path' }],
  ['apply_patch', { kind: 'patch', key: 'command' }],
]);

export const hook: HookPart = {
  files: FILES,
  toolEventOf(event, { directory }) {
    requireKnownFormat(event);
    return {
      fields: event,
      // Codex reports a command's `workdir` as `cwd`, and runs the hook in the session's directory.
      start: 'turn_id' in event ? unlessDeleted(directory) : undefined,
      canConfirm: product.canConfirm,
      mayUseGateway: true,
    };
  },
  toolOf: (name) => TOOLS.get(name),
  timeline,
  serverSpelling: (name) => name.replaceAll('-', '_'),
  decisionOutput,
  // Codex runs the hook in the user's shell. If a startup file such as `.zshenv` prints anything,
  // Codex cannot parse the denial and runs the tool. On Windows, the shell may change the code.
  needsExitCode: (event, platform) => platform !== 'win32' && event['turn_id'] !== undefined,
  turnStateOf,
  showsNotices: showsMessages,
  showsCallNotices: showsMessages,
  noticeOutput,
};

/** `codex exec` runs the hooks, but does not show their messages. */
function showsMessages({ transcript_path: path }: HookEvent): boolean {
  return typeof path !== 'string' || !isExecSession(path);
}

function unlessDeleted(directory: HookProcess['directory']): string | undefined {
  try {
    return directory?.();
  } catch {
    return undefined;
  }
}
