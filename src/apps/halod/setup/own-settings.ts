/**
 * Recognizes what setup wrote by its commands. The record of a setup is not enough: the user or the
 * client may have edited an entry since, or the state directory may be gone.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { isTable, type Setting, type Table, valueAt } from '#coding-agents/settings/table.js';

const COMMAND = /halod\S* (?:hook|prompt|token) .*--state-dir ((?:'[^']*'|\\'|[^\s'\\])+)/s;
const CLAUDE_VARIABLES = ['ANTHROPIC_BASE_URL', 'CLAUDE_CODE_GATEWAY_HINT_HEADERS'];
const SERVER_KEYS = ['model_providers', 'mcp_servers', 'mcpServers'];

/** Whether the value runs `halod` for this state directory, or for one without a device. */
export function isOwn(value: unknown, statePath: string): boolean {
  return stateDirectoriesIn(value).some(
    (path) => path === statePath || !existsSync(join(path, 'device.json')),
  );
}

function stateDirectoriesIn(value: unknown): string[] {
  if (typeof value === 'string') {
    const word = COMMAND.exec(value)?.[1];
    return word === undefined ? [] : [word.replace(/'([^']*)'|\\(')/g, '$1$2')];
  }
  if (!isTable(value)) return [];
  const { command, args } = value;
  if (/halod|node/.test(String(command)) && Array.isArray(args) && args.includes('token')) {
    const at = args.indexOf('--state-dir');
    return at < 0 ? [] : [String(args[at + 1])];
  }
  return Object.values(value).flatMap(stateDirectoriesIn);
}

/** The settings in the table that an earlier setup left behind. */
export function ownSettings(file: string, table: Table, statePath: string): Setting[] {
  const setting = (...path: string[]): Setting => ({ file, path, value: valueAt(table, path) });
  const children = (key: string): Setting[] =>
    Object.keys(isTable(table[key]) ? table[key] : {}).map((name) => setting(key, name));
  const own = [setting('apiKeyHelper'), ...SERVER_KEYS.flatMap(children)].filter(({ value }) =>
    isOwn(value, statePath),
  );
  const has = (...path: string[]): boolean => own.some((one) => one.path.join() === path.join());
  if (has('apiKeyHelper')) own.push(...CLAUDE_VARIABLES.map((name) => setting('env', name)));
  if (has('model_providers', 'halos')) {
    const url = valueAt(table, ['model_providers', 'halos', 'base_url']);
    own.push({ file, path: ['model_provider'], value: 'halos' });
    own.push({ file, path: ['openai_base_url'], value: url });
  }
  const isOwnGroup = (group: unknown): boolean => {
    const handlers = isTable(group) && Array.isArray(group['hooks']) ? group['hooks'] : [];
    return handlers.length > 0 && handlers.every((handler) => isOwn(handler, statePath));
  };
  const groups = children('hooks').flatMap(({ path, value }) =>
    (Array.isArray(value) ? value : [])
      .filter(isOwnGroup)
      .map((group) => ({ file, path, value: group, isItem: true })),
  );
  return [...own, ...groups];
}
