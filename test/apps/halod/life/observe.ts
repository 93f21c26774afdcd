/** Does what a client would do with its settings. It shares no code with `halod status`. */
import { hash, randomUUID } from 'node:crypto';
import { shellWord } from '#command-line/program/shell-word.js';
import { type Client, FILES, type Laptop } from '../fixtures/laptop.js';

export const HINT = 'CLAUDE_CODE_GATEWAY_HINT_HEADERS';

/** The position of the group that runs `halod` among the hooks of this event, or -1. */
export function halosHookAt(settings: any, event: string): number {
  const groups: any[] = settings.hooks?.[event] ?? [];
  return groups.findIndex(({ hooks }) => hooks[0].command.includes('--state-dir'));
}

export function trustKey(laptop: Laptop, position: number, event = 'pre_tool_use'): string {
  return `${laptop.path(FILES.codex)}:${event}:${position}:0`;
}

/** Whether Codex would run the hook of Halos for this event. */
export function isTrusted(laptop: Laptop, event: 'PreToolUse' | 'UserPromptSubmit'): boolean {
  const settings = laptop.read(FILES.codex);
  const at = halosHookAt(settings, event);
  if (at < 0) return false;
  const name = event === 'PreToolUse' ? 'pre_tool_use' : 'user_prompt_submit';
  const { command, onFailure, statusMessage, timeout, type } = settings.hooks[event][at].hooks[0];
  const hooks = [{ async: false, command, onFailure, statusMessage, timeout, type }];
  const digest = `sha256:${hash('sha256', JSON.stringify({ event_name: name, hooks }))}`;
  const entry = settings.hooks.state?.[trustKey(laptop, at, name)];
  return entry?.trusted_hash === digest && entry.enabled !== false;
}

/** The key helper of Halos, if the settings have it. */
export function keyCommandOf(client: Client, settings: any): string | undefined {
  const { command, args } = settings.model_providers?.halos?.auth ?? {};
  const ofCodex = command && [command, ...args].map(shellWord).join(' ');
  const keyCommand = client === 'codex' ? ofCodex : settings.apiKeyHelper;
  return keyCommand?.includes('--state-dir') ? keyCommand : undefined;
}

/** Undefined if the hook decides a harmless call. That call is never run. */
export async function hookFault(laptop: Laptop, client: Client): Promise<string | undefined> {
  const settings = laptop.read(FILES[client]);
  const at = halosHookAt(settings, 'PreToolUse');
  if (at < 0) return 'there is no hook';
  if (client === 'codex' && !isTrusted(laptop, 'PreToolUse')) return 'the hook is not trusted';
  const tool = { tool_name: 'Bash', tool_input: { command: 'ls' }, tool_use_id: randomUUID() };
  const event = JSON.stringify({ ...tool, session_id: 's', cwd: laptop.home });
  const { command } = settings.hooks.PreToolUse[at].hooks[0];
  const { code, out, err } = await laptop.shell(command, event);
  return code === 0 && out === '' ? undefined : `the hook fails: ${out}${err}`;
}

/** Undefined if a model call would reach the gateway with a valid token and its prompt's ID. */
export async function modelFault(laptop: Laptop, client: Client): Promise<string | undefined> {
  const settings = laptop.read(FILES[client]);
  const keyCommand = keyCommandOf(client, settings);
  if (keyCommand === undefined) return 'there is no key helper';
  const isCodex = client === 'codex';
  if (isCodex && settings.model_provider !== 'halos') return 'another provider is selected';
  if (!isCodex && settings.env?.[HINT] !== '1') return 'calls have no prompt ID';
  const { code, out, err } = await laptop.shell(keyCommand);
  if (code !== 0) return `the key helper fails: ${err}`;
  const url = isCodex
    ? settings.model_providers.halos.base_url
    : `${settings.env.ANTHROPIC_BASE_URL}/v1`;
  const headers = { authorization: `Bearer ${out.trim()}` };
  const response = await fetch(`${url}/models`, { headers });
  const body = await response.text();
  return response.ok ? undefined : `the gateway rejects the token: ${body}`;
}
