/**
 * What `halod hook` needs to know about Copilot CLI: how to read its events, what each built-in
 * tool does, and how to respond.
 */
import { join } from 'node:path';
import { isRecord } from '#runtime/json.js';
import { mcpNames } from '../hooks/mcp-names.js';
import { FLAT_OUTPUT } from '../hooks/output.js';
import type { HookPart, HookProcess, Tool } from '../parts/hook.js';
import { containsHome } from '../settings/dotfiles.js';
import { readJsonFile } from '../settings/json-file.js';
import { callOf, isTranslated } from './events.js';
import { FILES } from './files.js';
import { timeline } from './timeline.js';

const READ: Tool = { kind: 'read', key: 'path' };
const WRITE: Tool = { kind: 'write', key: 'path' };
const GREP: Tool = { kind: 'search', key: 'glob', facts: { printed: true } };
const TOOLS = new Map<string, Tool>([
  ['bash', { kind: 'shell', key: 'command' }],
  ['powershell', { kind: 'shell', key: 'command', language: 'powershell' }],
  ['view', READ],
  ['create', WRITE],
  ['edit', WRITE],
  ['grep', GREP],
  ['rg', GREP],
  ['glob', { kind: 'search', key: 'pattern', facts: { namesOnly: true } }],
  ['web_fetch', { kind: 'fetch', key: 'url' }],
]);
/** The tools that type into a running shell, each with the tool of that shell. */
const TYPING_TOOLS = new Map([
  ['write_bash', 'bash'],
  ['write_powershell', 'powershell'],
]);
const BUILT_IN_SERVER = 'github-mcp-server';
const PROJECT_VARIABLE = 'COPILOT_PROJECT_DIR';

export const hook: HookPart = {
  files: FILES,
  toolEventOf(event, process) {
    const { tool, input, session, atMs } = callOf(event);
    const project = process.environment[PROJECT_VARIABLE];
    // An MCP tool is `SERVER-TOOL`, and no built-in tool has a hyphen.
    const names = tool.includes('-') ? mcpNames(tool, '-', serversOf(process, project)) : [];
    const [name = tool, ...otherNames] = names;
    return {
      fields: {
        tool_name: name,
        tool_input: input,
        session_id: session,
        cwd: event['cwd'],
      },
      // Copilot CLI reports the repository's root, which is no project if it contains the home
      // directory. Without `start`, the event's `cwd` applies: it stays where the session began.
      start: project && containsHome(project, process.home) ? undefined : project,
      canConfirm: isInteractive(process.environment),
      mayUseGateway: false,
      otherNames,
      callId: Number.isFinite(atMs) ? `${session}-${atMs}` : undefined,
    };
  },
  // Copilot CLI also runs the hooks in a repository's `.claude/settings.json`.
  isGuestEvent: (event, environment) => PROJECT_VARIABLE in environment && isTranslated(event),
  hasOwnTools: true,
  toolOf(name, input) {
    if (name === 'apply_patch') return { kind: 'patch', key: 'patch' in input ? 'patch' : 'input' };
    if (name === 'str_replace_editor') return input['command'] === 'view' ? READ : WRITE;
    const shell = TOOLS.get(TYPING_TOOLS.get(name) ?? '');
    return shell && input['input'] ? { ...shell, key: 'input' } : TOOLS.get(name);
  },
  timeline,
  serverSpelling: (name) => name,
  ...FLAT_OUTPUT,
  // Copilot CLI runs the tool if it cannot parse a denial, unless the exit code is 2.
  needsExitCode: (_event, _platform, isQuestion) => !isQuestion,
  hidesErrors: true,
  // Copilot CLI shows the progress of a hook only if a shell runs it, and setup uses no shell. But
  // it shows a prompt hook's error as a warning, and still sends the prompt.
  showsNotices: (_, environment) => isInteractive(environment),
  noticeOutput: (text) => `${text}\n`,
  needsNoticeAsError: true,
};

/**
 * Whether the session runs in a terminal. Only a terminal session has the loader, which restarts it
 * after an update. A wrong result is safe: without a user, Copilot CLI denies the call, and the
 * console can always confirm it.
 */
function isInteractive(environment: NodeJS.ProcessEnv): boolean {
  return 'COPILOT_LOADER_PID' in environment;
}

function serversOf({ home, environment }: HookProcess, project: string | undefined): string[] {
  const ofProject = [FILES.projectMcpFile, '.github/mcp.json'].flatMap((name) =>
    project === undefined ? [] : join(project, name),
  );
  const files = [FILES.userFiles(home, environment).mcpFile, ...ofProject];
  return [BUILT_IN_SERVER, ...files.flatMap(serversIn)];
}

function serversIn(file: string): string[] {
  try {
    const table = readJsonFile(file);
    const servers = table[FILES.mcpKey] ?? table;
    return isRecord(servers) ? Object.keys(servers) : [];
  } catch {
    // The tools of this file's servers are then decided under every name that they can have.
    return [];
  }
}
