/** The parts of OpenCode 2's plugin API that the plugin uses. */
import type { SessionInfo } from './connection.js';

/** Registers handlers by event name. A handler can change its event, or throw to stop the work. */
interface Hookable<Events> {
  hook<Name extends keyof Events>(
    name: Name,
    handler: (event: Events[Name]) => unknown,
  ): Promise<unknown>;
}

export interface ToolCall {
  readonly tool: string;
  readonly input?: { readonly command?: unknown };
  readonly sessionID: string;
  readonly id: string;
}

interface ToolEvents {
  'execute.before': ToolCall;
  'execute.after': ToolCall & {
    readonly status: string;
    readonly result?: { readonly output?: { readonly shellID?: string; readonly status?: string } };
  };
}

interface SessionEvents {
  prompt: { readonly sessionID: string; readonly messageID: string };
  'model.request': {
    readonly sessionID: string;
    readonly model: { readonly providerID: string };
    readonly headers: Record<string, string>;
    baseURL: string;
  };
  'http.request': { readonly request: Request };
  'http.response': { readonly request: Request; response: Response };
}

interface ShellEvents {
  'create.before': {
    readonly command: string;
    readonly cwd: string;
    readonly env?: NodeJS.ProcessEnv;
  };
}

interface PermissionEvents {
  evaluate: {
    readonly action: string;
    readonly resources: readonly string[];
    readonly sessionID: string;
    /** The tool call that needs the permission. */
    readonly source?: { readonly id: string };
    effect: string;
    message?: string;
  };
}

interface Providers {
  list(): readonly { readonly provider: { readonly id: string } }[];
  remove(id: string): void;
  update(id: string, change: (provider: { activation: string; settings?: object }) => void): void;
}

/** An event of the service. The fields of `data` depend on its type. */
interface ServiceEvent {
  readonly type: string;
  readonly data: { readonly id: string; readonly sessionID: string };
}

export interface Context {
  readonly app: { readonly version: string };
  readonly location: {
    readonly directory: string;
    readonly project: { readonly directory: string };
  };
  readonly session: Hookable<SessionEvents> & {
    get(request: { sessionID: string }): Promise<SessionInfo | undefined>;
    /** Adds a message that no user has written. */
    synthetic(message: {
      sessionID: string;
      description: string;
      text: string;
      resume: boolean;
    }): Promise<unknown>;
  };
  readonly tool: Hookable<ToolEvents> & {
    list?(): Promise<readonly { readonly id: string; readonly description?: string }[]>;
  };
  readonly shell?: Partial<Hookable<ShellEvents>>;
  readonly permission: Hookable<PermissionEvents>;
  readonly provider: {
    transform(change: (providers: Providers) => void): Promise<unknown>;
    reload(): Promise<unknown>;
  };
  readonly mcp: { list(): Promise<{ readonly data: readonly { readonly name: string }[] }> };
  readonly event: { subscribe(options: { signal: AbortSignal }): AsyncIterable<ServiceEvent> };
}
