/**
 * The plugin for OpenCode 2, in which plugins register their hooks with a background service. One
 * service serves all of a user's terminals, and keeps running across a new `halod setup`.
 */
import { attempt } from './attempt.js';
import { logEnd } from './call-log.js';
import { Connection } from './connection.js';
import { type Gateway, readSettings } from './settings.js';
import type { Context, ToolCall } from './version-2-api.js';

/** Part of the description of OpenCode's own shell tool. */
const BUILT_IN_SHELL = 'Execute a shell command and return its output.';

/** A call of the shell tool that has not created its shell yet, and is decided when it does. */
interface UndecidedCall {
  readonly call: ToolCall;
  /** The shell tool's description at the time of the call. */
  readonly description: string;
  /** A shell with another command may have been this call's. */
  hasShell?: boolean;
}

/** Registers the hooks. Returns the function that OpenCode calls when it unloads the plugin. */
export async function setup(context: Context): Promise<() => void> {
  const { app, location, session, mcp } = context;
  const halos = new Connection({
    major: Number.parseInt(app.version, 10),
    directory: location.directory,
    worktree: location.project.directory,
    getSession: (sessionID) => session.get({ sessionID }),
    servers: async () => (await mcp.list()).data.map(({ name }) => name),
    // The service cannot show a toast. The user sees the description, and the model gets the text.
    show: (sessionID, description) =>
      session.synthetic({ sessionID, description, text: 'The user saw a note.', resume: false }),
  });
  const stop = new AbortController();
  await guardTools(context, halos, stop.signal);
  await routeModels(context, halos);
  await session.hook('prompt', ({ sessionID, messageID }) =>
    halos.prompt(sessionID, messageID, true),
  );
  return () => stop.abort();
}

/**
 * Has every tool call decided before it runs.
 *
 * A shell command is decided later than other calls, when its shell is created. The service has the
 * variables of the first terminal, and the command's own variables are known only at that point.
 * But another plugin can replace the shell tool with one that creates no shell. So a tool with an
 * unfamiliar description is also decided beforehand, until it has created a shell once.
 */
async function guardTools(
  { tool, shell, permission, event }: Context,
  halos: Connection,
  signal: AbortSignal,
): Promise<void> {
  /** The running calls of `execute`. The tools that such a script calls have the script's ID. */
  const scripts = new Set<string>();
  /** By shell ID, the calls that continue in the background. */
  const backgroundShells = new Map<string, readonly [sessionID: string, callID: string]>();
  /** The shell calls that wait for their shell, by call ID. */
  const undecided = new Map<string, UndecidedCall>();
  let createsShells = shell?.hook !== undefined;
  /** The description of the last shell tool that has created a shell. */
  let provenDescription: string | undefined;
  const isProven = (description: string): boolean =>
    description === provenDescription || description.includes(BUILT_IN_SHELL);
  const describeShell = async (): Promise<string> => {
    const found = (await tool.list?.())?.find(({ id }) => id === 'shell');
    return String(found?.description ?? '');
  };

  await tool.hook('execute.before', async (call) => {
    const { tool: name, input, sessionID, id } = call;
    const mayWait = name === 'shell' && createsShells;
    const description = mayWait ? await describeShell() : '';
    if (!mayWait || !isProven(description)) await halos.check(name, input, sessionID, id);
    if (mayWait) undecided.set(id, { call, description });
    if (name === 'execute') scripts.add(id);
  });

  await shell?.hook?.('create.before', async ({ command, cwd, env }) => {
    const entries = [...undecided.values()];
    const own = entries.find(({ call }) => call.input?.command === command);
    // Another plugin may have rewritten the command. Without any call, the user has entered it.
    const entry = own ?? entries.find(({ hasShell }) => !hasShell) ?? entries[0];
    if (entry === undefined) return;
    const { call } = entry;
    entry.hasShell = true;
    if (own) {
      undecided.delete(call.id);
      provenDescription = own.description;
    }
    // A command in a remote workspace gets that machine's variables.
    const variables = env?.HOME || env?.USERPROFILE ? env : undefined;
    const args = { ...call.input, command, workdir: cwd };
    await halos.check('shell', args, call.sessionID, call.id, variables);
  });

  await tool.hook('execute.after', ({ tool: name, sessionID, id, status: outcome, result }) => {
    // The tool has created no shell, so later calls cannot wait for one.
    if (outcome === 'completed' && undecided.has(id) && !undecided.get(id)?.hasShell) {
      createsShells = false;
    }
    undecided.delete(id);
    if (name === 'execute') scripts.delete(id);
    const { shellID, status } = result?.output ?? {};
    if (shellID && status === 'running') {
      backgroundShells.set(shellID, [sessionID, id]);
      logEnd(sessionID, id, shellID);
    } else if (!scripts.has(id)) halos.end(sessionID, id);
  });

  // A script's `fetch()` is not a tool call, but it needs this permission.
  await permission.hook('evaluate', async (request) => {
    const { action, resources, sessionID, source, effect } = request;
    if (action !== 'webfetch' || effect === 'deny' || !source || !scripts.has(source.id)) return;
    try {
      for (const url of resources) await halos.check(action, { url }, sessionID, source.id);
    } catch (error) {
      request.effect = 'deny';
      request.message = (error as Error).message;
    }
  });

  const followEnds = async (): Promise<void> => {
    for await (const { type, data } of event.subscribe({ signal })) {
      if (type === 'session.tool.failed') {
        scripts.delete(data.id);
        undecided.delete(data.id);
        halos.end(data.sessionID, data.id);
      } else if (/^session[.]execution[.](?:succeeded|failed|interrupted)$/.test(type)) {
        halos.end(data.sessionID);
      } else if (type === 'shell.exited') {
        const call = backgroundShells.get(data.id);
        if (call !== undefined) logEnd(...call);
        backgroundShells.delete(data.id);
      }
    }
  };
  // The stream fails when OpenCode unloads the plugin.
  followEnds().catch(() => undefined);
}

/** Sends every model call to the gateway with a token, and blocks those that would bypass it. */
async function routeModels({ provider, session }: Context, halos: Connection): Promise<void> {
  // An error while loading would turn off the plugin, so model calls report unreadable settings.
  const currentGateway = (): Gateway | undefined => attempt(readSettings)?.gateway;
  /** A copy of each request with a cached token, to send again if that token is rejected. */
  const repeatable = new WeakMap<Request, Request>();
  /** The gateway that the providers are configured for, as JSON. */
  let applied: string | undefined;

  await provider.transform((providers) => {
    const gateway = currentGateway();
    applied = JSON.stringify(gateway);
    if (gateway === undefined) return;
    for (const listed of providers.list()) {
      const { id } = listed.provider;
      if (!gateway.dialects.includes(id)) providers.remove(id);
    }
    const settings = { baseURL: gateway.url, apiKey: 'halod', transport: 'http' };
    for (const id of gateway.dialects) {
      providers.update(id, (one) => {
        one.activation = 'enabled';
        one.settings = { ...one.settings, ...settings };
      });
    }
  });

  // The service outlives a new setup, which may have changed the gateway.
  await session.hook('prompt', async () => {
    if (applied !== JSON.stringify(currentGateway())) await provider.reload();
  });

  // The user's own providers and URLs are applied after the transform above.
  await session.hook('model.request', async (call) => {
    const { gateway } = readSettings();
    if (gateway === undefined) return;
    if (!gateway.dialects.includes(call.model.providerID)) {
      throw new Error(`Halos serves only the models of: ${gateway.dialects.join(', ')}`);
    }
    call.baseURL = gateway.url;
    await halos.addPromptId(call.sessionID, call.headers);
  });

  await session.hook('http.request', async ({ request }) => {
    const { gateway } = readSettings();
    if (gateway === undefined) return;
    if (new URL(request.url).origin !== new URL(gateway.url).origin) {
      throw new Error('Halos blocked a model call that a login or a plugin sent past its gateway.');
    }
    const isCached = await halos.authorize(gateway, request.headers);
    if (isCached) repeatable.set(request, request.clone());
  });

  await session.hook('http.response', async (call) => {
    if (call.response.status !== 401) return;
    halos.forgetToken();
    const request = repeatable.get(call.request);
    if (request === undefined) return;
    const { gateway } = readSettings();
    // A new setup has removed the gateway since the request, so there is no token to retry with.
    if (gateway === undefined) return;
    await halos.authorize(gateway, request.headers);
    call.response = await fetch(request);
  });
}
