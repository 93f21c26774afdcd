/**
 * The plugin that OpenCode loads, because it has neither hook commands nor a key helper. It only
 * starts the commands in `halos.json`, and is the same text on every machine.
 */

/** Identifies the file, whichever version wrote it. */
export const PLUGIN_MARK = '// Written by halod setup opencode.';

export const PLUGIN = String.raw`${PLUGIN_MARK} To remove it, add --undo to that command.
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';

// Well within a token's lifetime.
const TOKEN_MS = 300_000;
const TOKEN_TIMEOUT_MS = 30_000;

// Read for every call, so that a running OpenCode follows a new setup or its removal.
function readSettings() {
  try {
    const text = readFileSync(new URL('../halos.json', import.meta.url), 'utf8');
    return JSON.parse(text.trim());
  } catch (error) {
    if (error.code === 'ENOENT') return {};
    throw new Error('Halos cannot read halos.json. Tell the user to run: halod status');
  }
}

// Never rejects. The code is null if the program could not start, or was stopped.
function run(program, args, input, { timeoutMs, signal, onLine = () => false }) {
  return new Promise((resolve) => {
    const ended = { code: null, out: '', err: '' };
    let rest = '';
    const child = spawn(program, args, { signal, windowsHide: true });
    const timer = setTimeout(() => child.kill('SIGKILL'), timeoutMs);
    for (const name of ['error', 'close']) child.on(name, () => clearTimeout(timer));
    child.on('error', (error) => resolve({ ...ended, err: 'Halos: ' + error.message }));
    child.on('close', (code) => resolve({ ...ended, out: ended.out + rest, code }));
    child.stderr?.setEncoding('utf8').on('data', (text) => (ended.err += text));
    child.stdout?.setEncoding('utf8').on('data', (text) => {
      const lines = (rest + text).split('\n');
      rest = lines.pop();
      ended.out += lines.filter((line) => !onLine(line)).join('');
    });
    child.stdin?.on('error', () => {}).end(input);
  });
}

function parse(text) {
  try {
    return JSON.parse(text) ?? {};
  } catch {
    return {};
  }
}

export const Halos = async ({ client, directory, worktree }) => {
  const running = new Set();
  const parents = new Map();
  const prompts = new Map();
  let config = {};
  let token;

  const showProgress = (line) => {
    const { type, message } = parse(line);
    if (type !== 'progress') return false;
    const body = { message, variant: 'warning', duration: 15_000 };
    Promise.resolve().then(() => client.tui.showToast({ body })).catch(() => {});
    return true;
  };

  const runHook = async ({ exec, args, timeoutSec }, session, event) => {
    const call = { session, stop: new AbortController() };
    const { signal } = call.stop;
    running.add(call);
    try {
      const options = { timeoutMs: timeoutSec * 1000, signal, onLine: showProgress };
      const ended = await run(exec, args, JSON.stringify(event), options);
      return signal.aborted ? { ...ended, code: null } : ended;
    } finally {
      running.delete(call);
    }
  };

  const fetchToken = async ({ command, args }) => {
    const { code, out, err } = await run(command, args, '', { timeoutMs: TOKEN_TIMEOUT_MS });
    if (code !== 0) throw new Error(err.trim() || 'Halos issued no token. Run: halod status');
    return { value: out.trim(), untilMs: Date.now() + TOKEN_MS };
  };

  const callGateway = (gateway) => async (url, init) => {
    const isCached = token?.untilMs > Date.now();
    if (!isCached) token = await fetchToken(gateway);
    const headers = new Headers(init?.headers);
    headers.delete('x-api-key');
    headers.set('authorization', 'Bearer ' + token.value);
    const response = await fetch(url, { ...init, headers });
    if (response.status !== 401) return response;
    token = undefined;
    return isCached ? callGateway(gateway)(url, init) : response;
  };

  // A sub-agent's calls belong to the user's prompt.
  const rootOf = (session) => (parents.has(session) ? rootOf(parents.get(session)) : session);

  return {
    async config(given) {
      config = given;
      const { gateway } = readSettings();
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
      const { info, sessionID } = properties ?? {};
      if (type === 'session.created' && info?.parentID) parents.set(info.id, info.parentID);
      // The user has ended the turn, so its call must not run on a later approval.
      if (type !== 'session.idle') return;
      for (const { session, stop } of running) if (session === sessionID) stop.abort();
    },

    async 'chat.message'({ sessionID }, { message }) {
      if (parents.has(sessionID)) return;
      prompts.set(sessionID, message.id);
      const isInteractive = !process.argv.includes('run');
      const event = { session_id: sessionID, cwd: directory, isInteractive };
      for (const hook of readSettings().hooks?.UserPromptSubmit ?? []) {
        await runHook(hook, undefined, event);
      }
    },

    async 'chat.headers'({ sessionID }, { headers }) {
      const prompt = prompts.get(rootOf(sessionID));
      if (prompt && readSettings().gateway) headers['x-halo-prompt'] = prompt;
    },

    // Only a hook that exits with code 0 and prints nothing allows the call.
    async 'tool.execute.before'({ tool, sessionID, callID }, { args }) {
      const servers = Object.keys(config.mcp ?? {});
      const event = { tool, args, sessionID, tool_use_id: callID, directory, worktree, servers };
      for (const hook of readSettings().hooks?.preToolUse ?? []) {
        const { code, out, err } = await runHook(hook, sessionID, event);
        if (code === 0 && out.trim() === '') continue;
        const reason = parse(out).permissionDecisionReason ?? err.trim();
        throw new Error(reason || 'Halos blocked this call, which it could not check.');
      }
    },
  };
};
`;
