/**
 * Describes where a tool found a secret: the file that it read, or the command that it ran. The
 * server stores the text, and a command's arguments can be secrets too, so only the
 * subcommands and paths of known programs are kept.
 */
import { isRecord, parseObject } from '#runtime/json.js';

const ARGUMENTS_LENGTH_MAX = 8_192;
const PLACE_LENGTH_MAX = 80;
const PATH_FIELDS = ['file_path', 'filePath', 'notebook_path', 'path'];
const COMMAND_FIELDS = ['command', 'cmd'];
/** A file's name and its directory tell it apart, and the rest of its path names only a machine. */
const PATH_SEGMENTS = 2;
const SHELL = /(?:^|\/)(?:ba|z|da)?sh$/;
const CHANGE_OF_DIRECTORY = /^\s*cd\s+\S+\s*(?:&&|;)\s*/;
const PROGRAM = /^[\w./-]{1,40}$/;
const WITH_SUBCOMMANDS = /^(?:aws|az|docker|gcloud|gh|git|helm|kubectl|npm|terraform|vault)$/;
const SUBCOMMAND = /^[a-z][a-z-]{0,19}$/;
const WITH_PATHS = /^(?:awk|bat|cat|diff|Get-Content|grep|head|jq|less|nl|rg|sed|tail|type|yq)$/;
/** A pattern to search for can be a secret, so a name without a directory must be a plain one. */
const PATH = /^(?:(?:[\w.~-]{0,30}\/){1,6}[\w.-]{0,30}\.|[a-z._/~-]{0,50}[./])[a-z]{1,12}$/;
/** Codex's `exec` tool takes JavaScript, in which the command is a string. */
const COMMAND_IN_SCRIPT = /\bcmd["']?\s*:\s*(["'`])(.{1,1000}?)\1/;
const CONTROL = /[\p{Cc}\p{Zl}\p{Zp}]/gu;
const OMITTED = '…';

/** `call` is a tool call of any of the three APIs. Returns undefined for an unknown shape. */
export function placeOf(call: Readonly<Record<string, unknown>>): string | undefined {
  const given = argumentsOf(call);
  const path = PATH_FIELDS.map((name) => given[name]).find((value) => typeof value === 'string');
  const command = COMMAND_FIELDS.map((name) => commandText(given[name])).find(Boolean);
  const place = command === undefined ? path && endOf(path) : shortened(command);
  const characters = [...(place ?? '').replace(CONTROL, ' ').toWellFormed()];
  if (characters.length <= PLACE_LENGTH_MAX) return characters.join('') || undefined;
  // A path ends with its file's name, and a command begins with its program.
  return command === undefined
    ? OMITTED + characters.slice(-PLACE_LENGTH_MAX).join('')
    : characters.slice(0, PLACE_LENGTH_MAX).join('') + OMITTED;
}

function argumentsOf(call: Readonly<Record<string, unknown>>): Readonly<Record<string, unknown>> {
  const { input, action, function: called } = call;
  const given = (isRecord(called) ? called : call)['arguments'] ?? input ?? action;
  if (typeof given !== 'string') return isRecord(given) ? given : {};
  const text = given.slice(0, ARGUMENTS_LENGTH_MAX);
  return parseObject(text) ?? { cmd: COMMAND_IN_SCRIPT.exec(text)?.[2] };
}

/** A command is a text, or a list of words such as `bash -lc SCRIPT`. */
function commandText(command: unknown): string | undefined {
  if (!Array.isArray(command)) return typeof command === 'string' ? command : undefined;
  const words = command.slice(0, PLACE_LENGTH_MAX).filter((word) => typeof word === 'string');
  return SHELL.test(words[0] ?? '') ? words.at(-1) : words.join(' ');
}

function endOf(path: string): string {
  // The body was parsed as Latin-1.
  const decoded = Buffer.from(path.slice(-ARGUMENTS_LENGTH_MAX), 'latin1').toString();
  return decoded.split(/[\\/]/).slice(-PATH_SEGMENTS).join('/');
}

function shortened(command: string): string | undefined {
  const text = command.slice(0, ARGUMENTS_LENGTH_MAX).replace(CHANGE_OF_DIRECTORY, '');
  const [program = '', ...rest] = text.trim().split(/\s+/, PLACE_LENGTH_MAX);
  if (!PROGRAM.test(program)) return undefined;
  const words = [program];
  for (const word of rest) {
    const isSubcommand = words.length <= 2 && !words.includes(OMITTED) && SUBCOMMAND.test(word);
    const isKept = WITH_SUBCOMMANDS.test(program)
      ? isSubcommand
      : WITH_PATHS.test(program) && PATH.test(word);
    if (isKept) words.push(word);
    else if (words.at(-1) !== OMITTED) words.push(OMITTED);
  }
  return words.join(' ');
}
