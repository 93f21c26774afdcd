/**
 * Tells from the POSIX syntax tree whether a command may be PowerShell, for clients that do not
 * name their shell. Only then is it read again, so POSIX commands cost no more, and text that only
 * mentions PowerShell changes nothing.
 */
import { type Command, forEachChild, type SyntaxNode } from 'unbash';
import { isKnownName } from './cmdlets.js';

export const CMDLET = /^[A-Z][A-Za-z]+-[A-Z]\w+$/;
/** Matches a first word of PowerShell, such as `$a=1`, `$a.b`, `[IO.File]::…` and `.\build.ps1`. */
const NAME = /^(?:\$[\w:]+(?:=|\.\w+$)|\[[A-Za-z][\w.]*\]|[\w.:]+\\)/;
const AUTOMATIC = /^\$(?:ps\w+|lastexitcode|home|pwd|profile|is(?:windows|linux))$/i;
/** The aliases that are also POSIX commands, and take paths. */
const FILE_COMMAND = /^(?:rm|rmdir|ls|cat|type|tee|mkdir|cp|mv|cd|pushd)$/;
const OTHER_COMMAND = /^(?:popd|pwd|echo|ps|kill|curl|wget|set|sort)$/;
export const PARAMETER =
  /^-(?:recurse|force|(?:literal)?path|destination|erroraction|ea|whatif|name|outfile)(?::|$)/i;
export const ENVIRONMENT = /^[^']*\$\{?env:\w|^['"]?env:(?:$|[\w\\*'"])/i;
const ESCAPED_DOLLAR = /[\s"(]\\\$/;
const HERE_STRING = /^@['"]\r?\n/;
const WINDOWS_PATH = /^['"]?(?:~|\.\.?|[a-z]:|\$\w+)\\[^\s"$\\]/i;
/** Among the arguments of a file command: a backslash, a list, a typographic dash or `$home`. */
const PATHS = /^[^\s\\]*\\[\w.*]|^[^{]*,|^[–—]|\$(?!HOME)[hH][oO][mM][eE]\b/;
/** Windows ignores the case of a name. A string is printed or piped, and `cd..` needs no space. */
const WINDOWS_NAME = /^(?:[A-Z]\w+$|['"][^$\s]*\s|cd\.\.|try\b)/;

/** Whether the command has a clear sign of PowerShell, or a weak sign and no sign of POSIX. */
export function mayBePowerShell(tree: SyntaxNode): boolean {
  let isLikely = false;
  let isPossible = false;
  let isPosix = false;
  const visit = (node: SyntaxNode): void => {
    if (node.type === 'Script' && 'errors' in node && node.errors?.length) isLikely = true;
    else if (node.type === 'Assignment' || node.type === 'HereDoc') isPosix = true;
    else if (node.type === 'Redirect') isPossible ||= PATHS.test(node.target?.text ?? '');
    else if (node.type === 'Command') {
      isLikely ||= isPowerShellCommand(node);
      isPossible ||= hasWindowsSpelling(node);
      isPosix ||= node.args.some(({ text }) => ESCAPED_DOLLAR.test(text));
    }
    if (!isLikely) forEachChild(node, visit);
  };
  visit(tree);
  return isLikely || (isPossible && !isPosix);
}

/** Whether it is a cmdlet, an alias with a cmdlet's arguments, or an assignment. */
export function isCmdletCall({ name: word, args }: Command): boolean {
  const name = word?.text ?? '';
  if (CMDLET.test(name) || (name.startsWith('$') && /^[-+?]*=/.test(args[0]?.text ?? '')))
    return true;
  const isAlias = FILE_COMMAND.test(name) || /^(?:kill|curl|wget)$/.test(name);
  return isAlias && args.some(({ text }) => PARAMETER.test(text) || ENVIRONMENT.test(text));
}

function isPowerShellCommand(node: Command): boolean {
  const name = node.name?.text ?? '';
  const words = [name, ...node.args.map(({ text }) => text)];
  if (NAME.test(name) || AUTOMATIC.test(name) || isCmdletCall(node)) return true;
  return words.some((word) => HERE_STRING.test(word) || ENVIRONMENT.test(word));
}

/** Whether the command, although valid in both languages, is unusual in POSIX. */
function hasWindowsSpelling(node: Command): boolean {
  const name = node.name?.text ?? '';
  const args = node.args.map(({ text }) => text);
  const has = (pattern: RegExp): boolean => args.some((arg) => pattern.test(arg));
  if (WINDOWS_NAME.test(name) || has(WINDOWS_PATH) || args.includes('{')) return true;
  // Without an operand, these take their input from the pipeline.
  if (/^(?:rm|kill)$/.test(name) && args.every((arg) => arg.startsWith('-'))) return true;
  if (FILE_COMMAND.test(name)) return has(PATHS) || (name === 'type' && has(/[./]/));
  if (/^(?:cmd|powershell|pwsh)(?:\.exe)?$/.test(name)) return has(/\\/);
  return !OTHER_COMMAND.test(name) && isKnownName(name.toLowerCase());
}
