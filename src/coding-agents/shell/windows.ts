/**
 * What the analyses of PowerShell and `cmd` commands have in common: the well-known environment
 * variables, the spelling of paths and programs, and finding the script in a command such as `pwsh
 * -Command …` or `cmd /c …`.
 */
import type { Text, Workspace } from '../hooks/files.js';
import { windowsFolder } from '../hooks/paths.js';
import type { Inner } from './inner.js';
import { known, unknown } from './variables.js';
import type { Argument } from './words.js';

const IN_HOME: Readonly<Record<string, string>> = {
  HOME: '',
  USERPROFILE: '',
  HOMEPATH: '',
  APPDATA: '/AppData/Roaming',
  LOCALAPPDATA: '/AppData/Local',
  ONEDRIVE: '/OneDrive',
};
const ON_SYSTEM: Readonly<Record<string, string>> = {
  // The home directory already has its drive.
  HOMEDRIVE: '',
  SYSTEMDRIVE: 'C:',
  SYSTEMROOT: 'C:/Windows',
  WINDIR: 'C:/Windows',
  PROGRAMFILES: 'C:/Program Files',
  PROGRAMDATA: 'C:/ProgramData',
  COMSPEC: 'C:/Windows/System32/cmd.exe',
  CD: '.',
};
const ROOTED =
  /^(?:--?[\w-]+[=:]|@)?(?:(?:~|\.\.?|[a-z]:|\$[\w:]+)[\\/]|\\\\\w|\/\w+\/)[^\n"|<>]*$/i;
const RELATIVE = /^[\w.-]+(?:\\[\w.*-]+)+\\?$/;
const TAKES_PATTERNS = /^(?:rg|grep|findstr|sed|awk|printf|echo)$/;
/** The options of `pwsh` and `powershell` that take a value. */
const VALUED =
  'executionpolicy ep workingdirectory wd windowstyle inputformat if outputformat of version ' +
  'configurationname configurationfile settingsfile custompipename psconsolefile ' +
  'encodedarguments ea';

/**
 * Returns the value of a well-known variable. An unknown variable is written as in POSIX, in
 * uppercase.
 */
export function environmentVariable(written: string, workspace: Workspace): Text {
  const name = written.toUpperCase();
  const { home, temporary, settingsVariables } = workspace;
  const inHome = IN_HOME[name];
  const path =
    inHome === undefined ? (ON_SYSTEM[name] ?? settingsVariables?.get(name)) : home + inHome;
  if (path !== undefined) return known(path);
  const folder = /^(?:TE?MP|TMPDIR)$/.test(name) && (temporary ?? windowsFolder(name, workspace));
  if (folder) return known(folder);
  return unknown(`$${name}`, /^(?:USERNAME|RANDOM)$/.test(name) ? [`$${name}`] : undefined);
}

export function withSlashes(path: string): string {
  return path.replaceAll('\\', '/');
}

/**
 * Normalizes a program's name. Windows ignores the case of a program's name, and finds `npm.cmd`
 * for `npm`.
 */
export function windowsProgram(path: string): string {
  return withSlashes(path)
    .toLowerCase()
    .replace(/(?<=[^/])\.(?:exe|com|cmd|bat)$|(?<=(?:^|\/)(?:npm|npx|pnpm|yarn|halod?))\.ps1$/, '');
}

/** An argument of a program, with slashes if it looks like a path. */
export function nativeArgument(program: string, text: string): string {
  // Its options can have any case, and rules name them in uppercase.
  if (program === 'robocopy' && /^\/[a-z]+$/i.test(text)) return text.toUpperCase();
  const isPath = ROOTED.test(text) || (RELATIVE.test(text) && !TAKES_PATTERNS.test(program));
  return isPath ? withSlashes(text) : text;
}

/** Splits a command line as a Windows program does. */
export function wordsIn(line: string): string[] {
  const words = line.match(/(?:\\"|"(?:\\"|[^"])*"?|[^\s"])+/g) ?? [];
  return words.map((word) => word.replace(/\\?"/g, (quote) => (quote === '"' ? '' : '"')));
}

/** What `pwsh`, `powershell` or `cmd` runs. Undefined for a script file or another program. */
export function innerOfWindowsShell(program: string, args: readonly Argument[]): Inner | undefined {
  const name = program.toLowerCase();
  if (name === 'cmd') return scriptOfCmd(args);
  return /^(?:powershell|pwsh(?:-preview)?)$/.test(name)
    ? scriptOfPowerShell(name, args)
    : undefined;
}

/** Returns the script after `/c`, `/k` or `/r`. Without those, `cmd` reads standard input. */
function scriptOfCmd(args: readonly Argument[]): Inner | undefined {
  // Git Bash needs `//c`, because it takes `/c` for a drive.
  const option = /^(?:\/{1,2}[a-z](?::\w+)?)*?\/{1,2}[ckr]/i;
  const at = args.findIndex(({ value }) => option.test(value));
  const [first, ...rest] = at < 0 ? [] : args.slice(at);
  if (first === undefined) {
    return args.some(({ value }) => value === '/?')
      ? undefined
      : { readsScript: true, language: 'cmd' };
  }
  const attached = first.value.replace(option, '');
  const words = attached === '' ? rest : [{ ...first, value: attached }, ...rest];
  // An argument with spaces arrives in quotes, which `cmd` removes from around a whole command.
  const script = words.map((word, index) => {
    const isCommand = index === 0 && !/^[a-z]:[^"]*\.(?:exe|cmd|bat)$/i.test(word.value);
    const needsQuotes = !isCommand && /^[^"]*\s[^"]*$/.test(word.value);
    return needsQuotes ? { ...word, value: `"${word.value}"` } : word;
  });
  return { script, language: 'cmd' };
}

/** Finds the script among PowerShell's options, which can be abbreviated. */
function scriptOfPowerShell(program: string, args: readonly Argument[]): Inner | undefined {
  const language = 'powershell';
  let directory: Argument | undefined;
  const run = (script: readonly Argument[]): Inner =>
    script[0]?.value === '-' ? { readsScript: true, language } : { script, language, directory };
  for (let at = 0; at < args.length; at += 1) {
    const option = /^(?:--?|\/{1,2}|[–—])([a-z?]+)$/i
      .exec(args[at]?.value ?? '')?.[1]
      ?.toLowerCase();
    const next = args[at + 1];
    if (option === undefined) {
      // Without an option, Windows PowerShell takes a command, and later versions take a file.
      const isFile = program !== 'powershell' && args[at]?.value !== '-';
      return isFile ? undefined : run(args.slice(at));
    }
    if ('command'.startsWith(option)) return run(args.slice(at + 1));
    if (/^(?:cwa|commandwithargs)$/.test(option)) return run(args.slice(at + 1, at + 2));
    if (option === 'ec' || 'encodedcommand'.startsWith(option))
      return run(next ? [decoded(next)] : []);
    if ('file'.startsWith(option)) return next?.value === '-' ? run([next]) : undefined;
    if (/^(?:h|help|\?)$/.test(option) || (!next && 'version'.startsWith(option))) return undefined;
    if (/^w[do]/.test(option)) directory = next;
    if (option !== 'i' && ` ${VALUED}`.includes(` ${option}`)) at += 1;
  }
  return { readsScript: true, language };
}

/**
 * Decodes the value of `-EncodedCommand`. What is not base64 yields a script that cannot be parsed.
 */
function decoded(argument: Argument): Argument {
  const isBase64 = !argument.computed && /^[\w+/\s]+=*$/.test(argument.value);
  const script = Buffer.from(isBase64 ? argument.value : '', 'base64').toString('utf16le');
  // Text in another encoding decodes to one long word of ideographs.
  return { ...argument, value: /[!-~]/.test(script) ? script.toWellFormed() : '(' };
}
