/** The plugin's source for OpenCode 1, which calls a function that returns the hooks. */

export const VERSION_1 = `// OpenCode 1
export const Halos = async ({ client, directory, worktree }) => {
  let config = {};
  let hadSettings = true;
  const halos = connect({
    major: 1,
    directory,
    worktree,
    getSession: async (id) => (await client.session.get({ path: { id } })).data,
    servers: () => Object.keys(config.mcp ?? {}),
    show: (_, message) =>
      client.tui.showToast({ body: { message, variant: 'warning', duration: 30_000 } }),
  });

  const callGateway = (gateway) => async (url, init) => {
    const headers = new Headers(init?.headers);
    const isCached = await halos.authorize(gateway, headers);
    const response = await fetch(url, { ...init, headers });
    if (response.status !== 401) return response;
    halos.forgetToken();
    return isCached ? callGateway(gateway)(url, init) : response;
  };

  return {
    // OpenCode would ignore an error here, so the model call reports it.
    async config(given) {
      config = given;
      const settings = attempt(readSettings);
      hadSettings = settings !== undefined;
      const gateway = settings?.gateway;
      if (gateway === undefined) return;
      config.enabled_providers = gateway.dialects;
      config.provider ??= {};
      for (const name of gateway.dialects) {
        const own = config.provider[name];
        const options = { baseURL: gateway.url, apiKey: 'halod', fetch: callGateway(gateway) };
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
};
`;
