/** The part of the plugin's source that does not depend on the version of OpenCode. */
import { managedDirectory } from '../files.js';

export const CORE = String.raw`import { spawn } from 'node:child_process';
import * as fs from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

// Well within a token's lifetime.
const TOKEN_MS = 300_000;
const TOKEN_TIMEOUT_MS = 30_000;
// Shows the hook when each call ended. It has only IDs and times, of about 30,000 calls.
const LOG = join(homedir(), '.local', 'state', '.halod', 'opencode-calls.jsonl');
const LOG_BYTES_MAX = 4 * 1024 * 1024;

const MANAGED_DIRECTORY = {
  darwin: ${JSON.stringify(managedDirectory('darwin'))},
  win32: ${JSON.stringify(managedDirectory('win32'))},
}[process.platform] ?? ${JSON.stringify(managedDirectory('linux'))};
const SELF = fileURLToPath(import.meta.url);
// A linked plugin is imported under its real path, and its settings are next to the link.
const ENTRY = [
  join(process.env.XDG_CONFIG_HOME || join(homedir(), '.config'), 'opencode'),
  MANAGED_DIRECTORY,
]
  .map((directory) => join(directory, 'plugins', 'halos.js'))
  .find((path) => attempt(() => fs.realpathSync(path) === fs.realpathSync(SELF))) ?? SELF;
const DIRECTORY = dirname(dirname(ENTRY));

function attempt(work) {
  try {
    return work();
  } catch {
    return undefined;
  }
}

// Read for every call, so that a running OpenCode follows a new setup or its removal.
function readSettings() {
  const read = () => fs.readFileSync(join(DIRECTORY, 'halos.json'), 'utf8');
  const settings = parse(attempt(read)?.trim());
  if (settings.hooks || settings.gateway) return settings;
  // Only --undo removes the plugin as well.
  if (!attempt(() => fs.lstatSync(ENTRY))) return {};
  throw new Error(
    'Halos cannot read halos.json in ' + DIRECTORY + ', so it blocks this call. ' +
      'Tell the user to run: halod setup opencode',
  );
}

// Without a call, it ends all of the session's calls. With a task, the call continues as that task.
function logEnd(session, call, task) {
  attempt(() => {
    fs.mkdirSync(dirname(LOG), { recursive: true, mode: 0o700 });
    const flag = attempt(() => fs.statSync(LOG).size) > LOG_BYTES_MAX ? 'w' : 'a';
    const record = { timestamp: new Date().toISOString(), session, call, task };
    fs.writeFileSync(LOG, JSON.stringify(record) + '\n', { flag, mode: 0o600 });
  });
}

// Never rejects. The code is null if the program could not start, or was stopped.
function run(program, args, input, { timeoutMs, signal, env, onLine = () => false }) {
  return new Promise((resolve) => {
    const ended = { code: null, out: '', err: '' };
    let rest = '';
    const child = spawn(program, args, { signal, env, windowsHide: true });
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
  return attempt(() => JSON.parse(text)) ?? {};
}

// The host has: major, directory, worktree, getSession(id), servers() and show(session, text).
function connect(host) {
  const { major, directory, worktree } = host;
  const running = new Set();
  const roots = new Map();
  const prompts = new Map();
  let token;

  const quietly = (work) => Promise.resolve().then(work).catch(() => undefined);

  // A sub-agent's calls belong to the user's session and prompt.
  const rootOf = async (id) => {
    if (roots.has(id)) return roots.get(id);
    const info = await quietly(() => host.getSession(id));
    const own = { id, startMs: info?.time?.created, log: LOG };
    const root = info?.parentID ? await rootOf(info.parentID) : own;
    if (info) roots.set(id, root);
    return root;
  };

  const runHook = ({ exec, args, timeoutSec }, event, signal, env) => {
    const onLine = (line) => {
      const { type, message } = parse(line);
      if (type === 'progress') quietly(() => host.show(event.root.id, message));
      return type === 'progress';
    };
    const timeoutMs = timeoutSec * 1000;
    return run(exec, args, JSON.stringify(event), { timeoutMs, signal, env, onLine });
  };

  // Only a hook that exits with code 0 and prints nothing allows the call.
  const decide = async (call, signal, env) => {
    const root = await rootOf(call.sessionID);
    const event = { ...call, directory, worktree, servers: await host.servers(), major, root };
    if (env) event.hasEnvironment = true;
    for (const hook of readSettings().hooks?.preToolUse ?? []) {
      const { code, out, err } = await runHook(hook, event, signal, env);
      if (code === 0 && out.trim() === '' && !signal.aborted) continue;
      const { permissionDecisionReason: reason = err.trim(), userMessage } = parse(out);
      const error = new Error(reason || 'Halos blocked this call, which it could not check.');
      throw Object.assign(error, { userMessage });
    }
  };

  return {
    // The hook runs with env, which are the variables that the call gets.
    async check(tool, args, sessionID, callID, env) {
      const call = { sessionID, callID, stop: new AbortController() };
      running.add(call);
      try {
        await decide({ tool, args, sessionID, tool_use_id: callID }, call.stop.signal, env);
      } catch (error) {
        // The terminal hides the errors of some tools. The whole message also instructs the model.
        const text = error.userMessage ?? error.message;
        const show = async () => host.show((await rootOf(sessionID)).id, text);
        if (!call.stop.signal.aborted) await quietly(show);
        throw error;
      } finally {
        running.delete(call);
      }
    },

    // A call that the user has stopped must not run on a later approval.
    end(sessionID, callID) {
      for (const one of running) {
        if (one.sessionID === sessionID && one.callID === (callID ?? one.callID)) one.stop.abort();
      }
      if (roots.has(sessionID)) logEnd(sessionID, callID);
    },

    async prompt(sessionID, messageID, isInteractive) {
      const root = await rootOf(sessionID);
      if (root.id !== sessionID) return;
      prompts.set(sessionID, messageID);
      const event = { session_id: sessionID, cwd: directory, isInteractive, root };
      for (const hook of attempt(readSettings)?.hooks?.UserPromptSubmit ?? []) {
        await runHook(hook, event);
      }
    },

    async addPromptId(sessionID, headers) {
      const prompt = prompts.get((await rootOf(sessionID)).id);
      if (prompt) headers['x-halo-prompt'] = prompt;
    },

    // Returns whether the token came from the cache.
    async authorize({ command, args }, headers) {
      const isCached = token?.untilMs > Date.now();
      if (!isCached) {
        const { code, out, err } = await run(command, args, '', { timeoutMs: TOKEN_TIMEOUT_MS });
        if (code !== 0) throw new Error(err.trim() || 'Halos issued no token. Run: halod status');
        token = { value: out.trim(), untilMs: Date.now() + TOKEN_MS };
      }
      headers.delete('x-api-key');
      headers.set('authorization', 'Bearer ' + token.value);
      return isCached;
    },

    forgetToken() {
      token = undefined;
    },
  };
}
`;
