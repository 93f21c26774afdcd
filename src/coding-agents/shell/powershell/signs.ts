/**
 * Tells from the POSIX reading whether a command may be PowerShell. Only then is it read again, so
 * POSIX commands cost no more, and text that only mentions PowerShell changes nothing.
 */
import { type Command, forEachChild, type SyntaxNode } from 'unbash';
import { cmdletOf } from './cmdlets.js';

const VERBS =
  'add|clear|compress|convert(?:to|from)?|copy|expand|export|foreach|format|get|import|invoke|join|' +
  'measure|move|new|out|pop|push|remove|rename|resolve|restart|select|set|sort|split|start|stop|' +
  'tee|test|where|write';
/** Such as `Remove-Item`, `$a.b`, `$a=1`, `[IO.File]::…`, `@'…'@` and `.\build.ps1`. */
const NAME = new RegExp(
  String.raw`^(?:(?:${VERBS})-[a-z]+$|\$[\w:]+(?:=|\.[a-z]+(?:$|\())|\[[a-z][\w.]*\]|@['"]\s|` +
    String.raw`\$(?:ps\w+|lastexitcode|home|pwd|profile|is(?:windows|linux))$|[\w.:]+\\|cd\.\.)`,
  'i',
);
/** The aliases that are also POSIX commands. */
const SHARED =
  /^(?:rm|rmdir|ls|cat|type|tee|mkdir|cp|mv|cd|pushd|popd|pwd|echo|ps|kill|curl|wget|set|sort)$/;
const PARAMETER =
  /^-(?:recurse|force|(?:literal)?path|destination|erroraction|ea|whatif|filter|include|exclude|name|raw|outfile)(?::|$)/i;
const ENVIRONMENT = /^[^']*\$\{?env:\w|^['"]?env:(?:$|[\w\\*'"])/i;
const WINDOWS_PATH = /^['"]?(?:~|\.\.?|[a-z]:|\$\w+)\\[^\s"$\\]/i;
/** For a command that takes paths: a backslash, a list, a typographic dash or `$home`. */
const PATHS = /^[^\s\\]*\\[\w.*]|^[^{]*,|^[–—]|\$(?!HOME)[hH][oO][mM][eE]\b/;

export function mayBePowerShell(tree: SyntaxNode): boolean {
  let isLikely = false;
  let isPossible = false;
  let isPosix = false;
  const visit = (node: SyntaxNode): void => {
    if (node.type === 'Script' && 'errors' in node && node.errors?.length) isLikely = true;
    else if (node.type === 'Assignment' || node.type === 'HereDoc') isPosix = true;
    else if (node.type === 'Redirect') isPossible ||= isWindowsPath(node.target?.text ?? '');
    else if (node.type === 'Command') {
      isLikely ||= isPowerShellCommand(node);
      isPossible ||= hasWindowsSpelling(node);
    }
    if (!isLikely) forEachChild(node, visit);
  };
  visit(tree);
  return isLikely || (isPossible && !isPosix);
}

/** Whether it is an alias with arguments that the POSIX program of its name would misread. */
export function isCmdletCall({ name, args }: Command): boolean {
  const isOwn = ({ text }: { text: string }): boolean =>
    PARAMETER.test(text) || ENVIRONMENT.test(text);
  return SHARED.test(name?.text ?? '') && name?.text !== 'echo' && args.some(isOwn);
}

function isPowerShellCommand(node: Command): boolean {
  const name = node.name?.text ?? '';
  const words = [name, ...node.args.map(({ text }) => text)];
  if (NAME.test(name) || isCmdletCall(node)) return true;
  if (name.startsWith('$') && /^[-+?]*=$/.test(words[1] ?? '')) return true;
  if (words.some((word) => word.length < 1_024 && ENVIRONMENT.test(word))) return true;
  return name !== '' && !SHARED.test(name) && cmdletOf(name.toLowerCase()) !== name.toLowerCase();
}

function hasWindowsSpelling({ name: word, args }: Command): boolean {
  const name = word?.text ?? '';
  // Windows ignores the case of a program's name, and a string alone is printed or piped.
  if (/^[A-Z]\w+$|^['"].*\s/s.test(name)) return true;
  const takesPaths = SHARED.test(name) && !/^(?:echo|curl|wget|set|sort|ps)$/.test(name);
  return args.some(({ text }) => WINDOWS_PATH.test(text) || (takesPaths && PATHS.test(text)));
}

function isWindowsPath(text: string): boolean {
  return WINDOWS_PATH.test(text) || /^[\w.]+\\[\w.]/.test(text);
}
