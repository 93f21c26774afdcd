/**
 * The part of the plugin that both versions of OpenCode share. It runs the hooks for tool calls and
 * prompts, and adds a token and the prompt's ID to model calls. Each version supplies a `Host`, and
 * calls the `Connection` from its own events.
 */
import { attempt, parseOrEmpty } from './attempt.js';
import { CALL_LOG, logEnd } from './call-log.js';
import { type RunResult, runProgram } from './run-program.js';
import { type Gateway, type Hook, readSettings } from './settings.js';

/** How long a token is reused, which is well within its lifetime. */
const TOKEN_MS = 300_000;
const TOKEN_TIMEOUT_MS = 30_000;

export interface SessionInfo {
  /** Set for a sub-agent's session. */
  readonly parentID?: string;
  readonly time?: { readonly created?: number };
}

/** What the plugin needs from OpenCode, in the same form for both versions. */
export interface Host {
  /** OpenCode's major version. */
  readonly major: number;
  readonly directory: string;
  readonly worktree: string;
  getSession(id: string): Promise<SessionInfo | undefined>;
  /** Returns the names of the configured MCP servers. */
  servers(): string[] | Promise<string[]>;
  /** Shows a message to the session's user. */
  show(sessionID: string, text: string): unknown;
}

/** The session that the user started. A sub-agent's calls belong to it, and to its prompt. */
interface RootSession {
  readonly id: string;
  readonly startMs: number | undefined;
  readonly log: string;
}

/** A hook's standard input. `../hook.ts` reads its other fields. */
interface HookEvent {
  readonly root: RootSession;
  readonly [field: string]: unknown;
}

interface ToolCall {
  readonly tool: string;
  readonly args: unknown;
  readonly sessionID: string;
  readonly tool_use_id: string;
}

/** A tool call whose hooks are still running, for example to wait for an approver. */
interface PendingCall {
  readonly sessionID: string;
  readonly callID: string;
  readonly stop: AbortController;
}

/** A line that a hook prints while it keeps running. */
interface Progress {
  readonly type: string;
  readonly message: string;
}

interface Denial {
  readonly permissionDecisionReason: string;
  /** The reason without its instructions for the model. */
  readonly userMessage: string;
}

export class Connection {
  private readonly pending = new Set<PendingCall>();
  /** By session ID. */
  private readonly roots = new Map<string, RootSession>();
  /** The ID of each root session's latest prompt. */
  private readonly prompts = new Map<string, string>();
  /** Whether a user sees the messages of hooks. Undefined before the first prompt. */
  private isInteractive: boolean | undefined;
  private token: { readonly value: string; readonly untilMs: number } | undefined;

  constructor(private readonly host: Host) {}

  /**
   * Runs the hooks for a tool call, and throws unless they allow it. `env` has the variables that
   * the call gets, if they are known, and the hooks then run with the same ones.
   */
  async check(
    tool: string,
    args: unknown,
    sessionID: string,
    callID: string,
    env?: NodeJS.ProcessEnv,
  ): Promise<void> {
    const call = { sessionID, callID, stop: new AbortController() };
    this.pending.add(call);
    try {
      await this.decide({ tool, args, sessionID, tool_use_id: callID }, call.stop.signal, env);
    } catch (error) {
      // The terminal hides the errors of some tools, so the reason is shown separately.
      const { userMessage, message } = error as Error & Partial<Denial>;
      const show = async () =>
        this.host.show((await this.rootOf(sessionID)).id, userMessage ?? message);
      if (!call.stop.signal.aborted) await quietly(show);
      throw error;
    } finally {
      this.pending.delete(call);
    }
  }

  /**
   * Ends a call, or all of the session's calls. Their hooks are stopped, because a call that the
   * user has interrupted must not run on a later approval.
   */
  end(sessionID: string, callID?: string): void {
    for (const one of this.pending) {
      if (one.sessionID === sessionID && one.callID === (callID ?? one.callID)) one.stop.abort();
    }
    if (this.roots.has(sessionID)) logEnd(sessionID, callID);
  }

  /** Remembers a user's prompt and runs the prompt hooks. A sub-agent's prompt is ignored. */
  async prompt(sessionID: string, messageID: string, isInteractive: boolean): Promise<void> {
    const root = await this.rootOf(sessionID);
    if (root.id !== sessionID) return;
    this.prompts.set(sessionID, messageID);
    this.isInteractive = isInteractive;
    const event = { session_id: sessionID, cwd: this.host.directory, isInteractive, root };
    for (const hook of attempt(readSettings)?.hooks?.UserPromptSubmit ?? []) {
      await this.runHook(hook, event);
    }
  }

  /** Names the prompt that has caused a model call, for the gateway's cap per prompt. */
  async addPromptId(sessionID: string, headers: Record<string, string>): Promise<void> {
    const prompt = this.prompts.get((await this.rootOf(sessionID)).id);
    if (prompt) headers['x-halo-prompt'] = prompt;
  }

  /** Replaces a model call's API key with a token. Returns whether that came from the cache. */
  async authorize({ command, args }: Gateway, headers: Headers): Promise<boolean> {
    let { token } = this;
    const isCached = token !== undefined && token.untilMs > Date.now();
    if (token === undefined || !isCached) {
      const options = { timeoutMs: TOKEN_TIMEOUT_MS };
      const { code, out, err } = await runProgram(command, args, '', options);
      if (code !== 0) throw new Error(err.trim() || 'Halos issued no token. Run: halod status');
      token = { value: out.trim(), untilMs: Date.now() + TOKEN_MS };
      this.token = token;
    }
    headers.delete('x-api-key');
    headers.set('authorization', `Bearer ${token.value}`);
    return isCached;
  }

  forgetToken(): void {
    this.token = undefined;
  }

  /** Throws unless every hook exits with code 0 and prints nothing but progress. */
  private async decide(
    call: ToolCall,
    signal: AbortSignal,
    env: NodeJS.ProcessEnv | undefined,
  ): Promise<void> {
    const { major, directory, worktree } = this.host;
    const root = await this.rootOf(call.sessionID);
    const servers = await this.host.servers();
    const event = {
      ...call,
      directory,
      worktree,
      servers,
      major,
      root,
      isInteractive: this.isInteractive,
      ...(env && { hasEnvironment: true }),
    };
    for (const hook of readSettings().hooks?.preToolUse ?? []) {
      const { code, out, err } = await this.runHook(hook, event, signal, env);
      if (code === 0 && out.trim() === '' && !signal.aborted) continue;
      const { permissionDecisionReason: reason = err.trim(), userMessage } =
        parseOrEmpty<Denial>(out);
      const error = new Error(reason || 'Halos blocked this call, which it could not check.');
      throw Object.assign(error, { userMessage });
    }
  }

  /** Runs one hook, and shows its progress messages to the user as they arrive. */
  private runHook(
    { exec, args, timeoutSec }: Hook,
    event: HookEvent,
    signal?: AbortSignal,
    env?: NodeJS.ProcessEnv,
  ): Promise<RunResult> {
    const onLine = (line: string): boolean => {
      const { type, message = '' } = parseOrEmpty<Progress>(line);
      if (type === 'progress') void quietly(() => this.host.show(event.root.id, message));
      return type === 'progress';
    };
    const timeoutMs = timeoutSec * 1000;
    return runProgram(exec, args, JSON.stringify(event), { timeoutMs, signal, env, onLine });
  }

  /** Follows a session's parents to its root. A session that cannot be looked up is its own. */
  private async rootOf(id: string): Promise<RootSession> {
    const cached = this.roots.get(id);
    if (cached !== undefined) return cached;
    const info = await quietly(() => this.host.getSession(id));
    const own = { id, startMs: info?.time?.created, log: CALL_LOG };
    const root = info?.parentID ? await this.rootOf(info.parentID) : own;
    if (info) this.roots.set(id, root);
    return root;
  }
}

/** Resolves with the result of `work`, or with undefined if it fails. */
function quietly<Result>(work: () => Result | Promise<Result>): Promise<Result | undefined> {
  return Promise.resolve()
    .then(work)
    .catch(() => undefined);
}
