/**
 * Recognizes the local MCP tools that run a command or use a file, so that the rules for commands
 * and files apply to them too. The tool's name must show what it does. An argument's name alone
 * proves nothing, because `path` and `command` also belong to URLs, repositories and databases.
 */

import type { JsonObject } from '#audit/format/canonical-json.js';
import { UNKNOWN_PROGRAM } from '../shell/programs.js';
import { shellCall } from '../shell/shell.js';
import { wordSet } from '../targets/options.js';
import { wordsIn } from '../targets/scripts.js';
import { ActionList, type LocalAction } from './actions.js';
import { Files, type Text, type Workspace } from './files.js';
import { editOf } from './tool-edits.js';

/** Names are compared as lowercase words, so `filePath` is `file path`. */
const COMMAND_KEY = /^(?:(?:shell |cli )?command(?: line)?|cmd)$/;
/** A tool that runs a command has only these words in its name. */
const RUNS = wordSet(`run exec execute start call in shell bash terminal cli command cmd process
  aws`);
/** Words in the name of a server or a tool that leave no doubt that its command is a shell's. */
const SHELL = /\b(?:shell|bash|terminal|commander|process|cli|aws)\b/;
const PATH_KEY = /^(?:(?:file|relative|absolute|local) ?)?paths?$|^files?$|^path in project$/;
/** An argument that places a path or a command somewhere else. */
const ELSEWHERE = wordSet('owner repo repository project_id projectId bucket host pod container');
const OPERATIONS = [
  [
    'read',
    /^(?:read|view|open|cat|get)(?: multiple| text| media)? files?(?: contents?| text by path)?$/,
  ],
  ['write', /^(?:write|create|save)(?: new| text)? file$/],
  ['edit', /^(?:edit|append|modify|patch)(?: to)? (?:file|block)$|^replace .* in file$/],
  ['delete', /^(?:delete|remove) (?:files?|directory)$/],
  ['move', /^(?:move|rename) file$/],
  ['copy', /^copy file$/],
  [
    'publish',
    /\b(?:upload|attach|publish|send|share)\b.*\b(?:files?|attachment)$|\bfiles? upload$/,
  ],
] as const;

type Operation = (typeof OPERATIONS)[number][0];

/** The actions of `server/tool` in addition to its `tool:call`. */
export function mcpActions(id: string, input: JsonObject, workspace: Workspace): LocalAction[] {
  const name = phrase(id.slice(id.indexOf('/') + 1));
  const operation = OPERATIONS.find(([, pattern]) => pattern.test(name))?.[0];
  const isElsewhere = Object.keys(input).some((key) => ELSEWHERE.has(key));
  if (operation === undefined) {
    const isShell = SHELL.test(phrase(id));
    return name.split(' ').every((word) => RUNS.has(word)) && !isElsewhere
      ? commandActions(input, isShell, workspace)
      : [];
  }
  // An upload names its destination, and still takes its file from this device.
  return isElsewhere && operation !== 'publish'
    ? []
    : fileActions(name, operation, input, workspace);
}

function commandActions(input: JsonObject, isShell: boolean, workspace: Workspace): LocalAction[] {
  const args = textsAt(input, /^(?:args|arguments)$/).map(quoted);
  const [key = ''] = Object.keys(input).filter((one) => COMMAND_KEY.test(phrase(one)));
  const words = textsAt(input, COMMAND_KEY);
  const command = [...(Array.isArray(input[key]) ? words.map(quoted) : words), ...args].join(' ');
  if (words.length === 0) return [];
  const [directory] = textsAt(input, /^(?:cwd|directory|working ?dir(?:ectory)?)$/);
  const source = directory ? `cd ${quoted(directory)} && ${command}` : command;
  const { actions } = shellCall(source, workspace, 'either');
  // A command for a debugger or a database need not be valid in a shell.
  return actions.filter(({ resource }) => isShell || resource !== UNKNOWN_PROGRAM);
}

function fileActions(
  name: string,
  operation: Operation,
  input: JsonObject,
  workspace: Workspace,
): LocalAction[] {
  const actions = new ActionList();
  const files = new Files(workspace, actions);
  const pathsAt = (key: RegExp): Text[] =>
    textsAt(input, key)
      .filter((value) => !/^$|\n|^\w{2,}:/.test(value))
      .map((value) => ({ value, computed: false }))
      .filter((path) => files.canBePath(path));
  const [content] = textsAt(input, operation === 'write' ? /^(?:content|text)$/ : /^content$/);
  const appends =
    input['mode'] === 'append' || input['append'] === true || name.startsWith('append');
  for (const path of pathsAt(PATH_KEY)) {
    if (operation === 'read' || operation === 'publish') {
      // With its content in the call, an upload's path is only a name.
      if (content === undefined || operation === 'read')
        files.add('file:read', path, { printed: true });
    } else if (operation === 'delete') files.addDelete(path, input['recursive'] === true);
    else if (operation === 'write' && !appends) files.addReplacement(path, content);
    else files.add('file:write', path);
    if (appends || input['dryRun'] === true) continue;
    if (operation === 'delete') files.changes.delete(path, { isTree: true });
    else if (operation === 'write') files.changes.replace(path, [{ text: content ?? '' }]);
    else if (operation === 'edit') files.changes.edit(path, editOf(input));
  }
  if (operation === 'move' || operation === 'copy') {
    const destinations = pathsAt(/^destination(?: path)?$/);
    for (const path of pathsAt(/^source(?: path)?$/)) {
      for (const to of destinations) files.changes.copy(path, to, { moves: operation === 'move' });
      files.add('file:read', path);
      files.addSources([path]);
      if (operation === 'move') files.add('file:write', path);
    }
    for (const path of destinations) files.addReplacement(path);
  }
  return actions.all;
}

/** Splits a name into lowercase words, such as `read file` for `readFile`. */
function phrase(name: string): string {
  return wordsIn(name.slice(0, 256)).join(' ');
}

function textsAt(input: JsonObject, key: RegExp): string[] {
  const values = Object.entries(input).flatMap(([name, value]) =>
    key.test(phrase(name)) ? value : [],
  );
  return values.filter((one): one is string => typeof one === 'string' && one.isWellFormed());
}

function quoted(word: string): string {
  return `'${word.replaceAll("'", "'\\''")}'`;
}
