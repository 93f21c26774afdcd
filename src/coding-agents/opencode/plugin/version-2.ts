/** The plugin's source for OpenCode 2, whose background service has plugins register hooks. */

export const VERSION_2 = `// OpenCode 2
const BUILT_IN_SHELL = 'Execute a shell command and return its output.';

async function setup(context) {
  const { app, location, session, mcp } = context;
  const halos = connect({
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

async function guardTools({ tool, shell, permission, event }, halos, signal) {
  // The running calls of execute. The tools that such a script calls have the script's ID.
  const scripts = new Set();
  const backgroundShells = new Map();
  // The service has the variables of the first terminal. Those of a command are known only when
  // its shell is created, so its call is decided then. These calls have not got there yet.
  const undecided = new Map();
  let createsShells = shell?.hook !== undefined;
  // A plugin can replace the tool with one that creates no shell. So a tool with another
  // description is also decided beforehand, until it has created one.
  let provenDescription;
  const isProven = (description) =>
    description === provenDescription || description.includes(BUILT_IN_SHELL);
  const describeShell = async () => {
    const found = (await tool.list?.())?.find(({ id }) => id === 'shell');
    return String(found?.description ?? '');
  };

  await tool.hook('execute.before', async (call) => {
    const { tool: name, input, sessionID, id } = call;
    const mayWait = name === 'shell' && createsShells;
    const description = mayWait ? await describeShell() : undefined;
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
    if (outcome === 'completed' && undecided.has(id) && !undecided.get(id).hasShell) {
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

  // A script's fetch() is no tool call, but needs this permission.
  await permission.hook('evaluate', async (request) => {
    const { action, resources, sessionID, source, effect } = request;
    if (action !== 'webfetch' || effect === 'deny' || !scripts.has(source?.id)) return;
    try {
      for (const url of resources) await halos.check(action, { url }, sessionID, source.id);
    } catch ({ message }) {
      Object.assign(request, { effect: 'deny', message });
    }
  });

  const follow = async () => {
    for await (const { type, data } of event.subscribe({ signal })) {
      if (type === 'session.tool.failed') {
        scripts.delete(data.id);
        undecided.delete(data.id);
        halos.end(data.sessionID, data.id);
      } else if (/^session[.]execution[.](?:succeeded|failed|interrupted)$/.test(type)) {
        halos.end(data.sessionID);
      } else if (type === 'shell.exited' && backgroundShells.has(data.id)) {
        logEnd(...backgroundShells.get(data.id));
        backgroundShells.delete(data.id);
      }
    }
  };
  // The stream fails when OpenCode unloads the plugin.
  follow().catch(() => {});
}

async function routeModels({ provider, session }, halos) {
  // An error while loading would turn off the plugin, so the model call reports it.
  const currentGateway = () => attempt(readSettings)?.gateway;
  const repeatable = new WeakMap();
  let applied;

  await provider.transform((providers) => {
    const gateway = currentGateway();
    applied = JSON.stringify(gateway);
    if (gateway === undefined) return;
    for (const { provider: { id } } of providers.list()) {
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

  // The service outlives a new setup.
  await session.hook('prompt', async () => {
    if (applied !== JSON.stringify(currentGateway())) await provider.reload();
  });

  // The user's own providers and URLs are applied after the transform above.
  await session.hook('model.request', async (call) => {
    const { gateway } = readSettings();
    if (gateway === undefined) return;
    if (!gateway.dialects.includes(call.model.providerID)) {
      throw new Error('Halos serves only the models of: ' + gateway.dialects.join(', '));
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
    await halos.authorize(readSettings().gateway, request.headers);
    call.response = await fetch(request);
  });
}
`;
