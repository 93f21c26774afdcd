/** The plugin for OpenCode 1, which calls a function that returns the plugin's hooks. */
import { attempt } from './attempt.js';
import { Connection, type SessionInfo } from './connection.js';
import { type Gateway, readSettings } from './settings.js';

/** The parts of OpenCode's argument that the plugin uses. */
interface PluginInput {
  readonly client: {
    readonly session: { get(request: { path: { id: string } }): Promise<{ data?: SessionInfo }> };
    readonly tui: { showToast(request: { body: object }): Promise<unknown> };
  };
  readonly directory: string;
  readonly worktree: string;
}

/** OpenCode's merged settings, which a plugin changes in place. */
interface Config {
  mcp?: Record<string, unknown>;
  enabled_providers?: readonly string[];
  provider?: Record<string, { options?: object }>;
}

interface InSession {
  readonly sessionID: string;
}

interface ToolCall extends InSession {
  readonly tool: string;
  readonly callID: string;
}

interface Hooks {
  config(config: Config): Promise<void>;
  event(input: { event: { type: string; properties: InSession } }): Promise<void>;
  'chat.message'(
    input: InSession,
    output: { message: { id: string }; parts?: readonly { synthetic?: boolean }[] },
  ): Promise<void>;
  'chat.headers'(input: InSession, output: { headers: Record<string, string> }): Promise<void>;
  /** An error stops the call, and the model gets its message. */
  'tool.execute.before'(call: ToolCall, output: { args: unknown }): Promise<void>;
  'tool.execute.after'(call: ToolCall): Promise<void>;
}

export async function createHooks({ client, directory, worktree }: PluginInput): Promise<Hooks> {
  let config: Config = {};
  /** False if `halos.json` was unreadable at startup, when the providers are configured. */
  let hadSettings = true;
  const halos = new Connection({
    major: 1,
    directory,
    worktree,
    getSession: async (id) => (await client.session.get({ path: { id } })).data,
    servers: () => Object.keys(config.mcp ?? {}),
    show: (_, message) =>
      client.tui.showToast({ body: { message, variant: 'warning', duration: 30_000 } }),
  });

  return {
    async config(given) {
      config = given;
      // OpenCode would ignore an error here, so the model call reports unreadable settings.
      const settings = attempt(readSettings);
      hadSettings = settings !== undefined;
      const gateway = settings?.gateway;
      if (gateway === undefined) return;
      config.enabled_providers = gateway.dialects;
      config.provider ??= {};
      for (const name of gateway.dialects) {
        const own = config.provider[name];
        const options = { baseURL: gateway.url, apiKey: 'halod', fetch: fetchFor(gateway, halos) };
        config.provider[name] = { ...own, options: { ...own?.options, ...options } };
      }
    },

    async event({ event: { type, properties } }) {
      if (type === 'session.idle') halos.end(properties.sessionID);
    },

    async 'chat.message'({ sessionID }, { message, parts = [] }) {
      // The result of a background task continues the user's last prompt.
      if (parts.length > 0 && parts.every(({ synthetic }) => synthetic)) return;
      await halos.prompt(sessionID, message.id, !process.argv.includes('run'));
    },

    async 'chat.headers'({ sessionID }, { headers }) {
      if (readSettings().gateway === undefined) return;
      if (!hadSettings) throw new Error('Restart OpenCode to connect it to Halos.');
      await halos.addPromptId(sessionID, headers);
    },

    'tool.execute.before': ({ tool, sessionID, callID }, { args }) =>
      halos.check(tool, args, sessionID, callID),

    'tool.execute.after': async ({ sessionID, callID }) => halos.end(sessionID, callID),
  };
}

/** Returns a `fetch` that adds a token, and repeats the call if a cached token is rejected. */
function fetchFor(gateway: Gateway, halos: Connection): typeof fetch {
  const send: typeof fetch = async (url, init) => {
    const headers = new Headers(init?.headers);
    const isCached = await halos.authorize(gateway, headers);
    const response = await fetch(url, { ...init, headers });
    if (response.status !== 401) return response;
    halos.forgetToken();
    return isCached ? send(url, init) : response;
  };
  return send;
}
