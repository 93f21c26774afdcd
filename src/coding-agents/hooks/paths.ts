/**
 * Gives each path one spelling: absolute, with `/`, and on Windows as `C:/Users/ann` or
 * `//server/share`. A directory's own form selects the rules, so they apply on any platform.
 */
import { posix, win32 } from 'node:path';
import type { Workspace } from './workspace.js';

/** Matches a path that starts with a drive or a network share. */
const WINDOWS = /^(?:[A-Za-z]:(?:[\\/]|$)|[\\/]{2}[^\\/]+[\\/][^\\/])/;
/** A drive of Windows, as WSL mounts it. */
const MOUNTED_DRIVE = /^\/mnt\/[a-z](?:\/|$)/;
/** The top folders of macOS, whose volumes ignore letter case by default. */
const MAC_FOLDER = /^\/(?:Users|Volumes|Library|Applications)(?=\/|$)/i;
/** A hidden name, and at the end of a path also the two names below one. */
const HIDDEN_PART = /\/\.[^/]+(?:(?:\/[^/]+){1,2}$)?/g;
/** The ways to write a drive in Windows, WSL and Git Bash. Each captures the drive's letter. */
const DRIVE_PREFIXES = [
  /^(?:\/\/[?.]\/)?([a-z]):(?:\/|$)/i,
  /^(?:\/mnt|\/cygdrive)?\/([a-z])(?:\/|$)/i,
  /^\/\/(?:localhost|127\.0\.0\.1)\/([a-z])\$(?:\/|$)/i,
];
/** The usual spelling of the folders of Windows that the starter policy names. */
const USUAL_NAMES = new Map(
  `Users, AppData, Roaming, Local, Microsoft, Credentials, Protect, Vault, gcloud, GitHub CLI,
  hosts.yml, _netrc, Windows, Program Files, ProgramData, ClaudeCode, OpenAI, Codex, Documents,
  PowerShell, WindowsPowerShell`
    .split(/,\s+/)
    .map((name) => [name.toLowerCase(), name]),
);

export function isWindowsPath(path: string): boolean {
  return WINDOWS.test(path);
}

export function ignoresCase(path: string): boolean {
  return isWindowsPath(path) || MOUNTED_DRIVE.test(path) || MAC_FOLDER.test(path);
}

export function isSamePath(one: string, other: string): boolean {
  return one === other || (ignoresCase(other) && folded(one) === folded(other));
}

/** Whether the path is the same in every working directory, apart from its drive. */
export function isRooted(path: string): boolean {
  return path.startsWith('/') || /^[A-Za-z]:[\\/]/.test(path);
}

/**
 * Returns the path in its one spelling. `directory` must be absolute. `temporary` is what `/tmp`
 * means in Git Bash.
 */
export function resolvePath(directory: string, path: string, temporary?: string): string {
  if (!isWindowsPath(directory)) return posix.resolve(directory, asMounted(path));
  const slashed = path.replaceAll('\\', '/').replace(/^\/\/[?.]\/UNC\//i, '//');
  const moved = temporary ? slashed.replace(/^\/tmp(?=\/|$)/, () => temporary) : slashed;
  // Only Git Bash and WSL give `/c` and `/tmp` another meaning, and they write no backslash.
  const isNative = /^\\(?![\\/])/.test(path);
  return win32
    .resolve(directory, isNative ? path : withDrive(moved, directory))
    .split('\\')
    .map(withoutIgnoredEnd)
    .join('/')
    .replace(/^[a-z]:/, (drive) => drive.toUpperCase())
    .replace(/(?<!^.:)\/$/, '');
}

/**
 * The spelling by which rules know a path whose letter case does not matter. Settings and
 * credentials are in hidden folders, and have names in lower case.
 */
export function usualSpelling(path: string): string {
  if (!ignoresCase(path)) return path;
  if (MAC_FOLDER.test(path)) {
    return path
      .replace(MAC_FOLDER, (top) => top.slice(0, 2).toUpperCase() + top.slice(2).toLowerCase())
      .replace(HIDDEN_PART, (part) => part.toLowerCase());
  }
  const hidden = path.indexOf('/.');
  const visible = hidden < 0 ? path : path.slice(0, hidden);
  const names = visible.split('/').map((name) => USUAL_NAMES.get(name.toLowerCase()) ?? name);
  return names.join('/') + path.slice(visible.length).toLowerCase();
}

/** The variables that name a user's folders on Windows, which Git Bash inherits. */
export function windowsFolder(name: string, { home, temporary }: Workspace): string | undefined {
  if (!isWindowsPath(home)) return undefined;
  if (name === 'USERPROFILE') return home;
  if (name === 'APPDATA') return `${home}/AppData/Roaming`;
  if (name === 'LOCALAPPDATA') return `${home}/AppData/Local`;
  if (name !== 'TEMP' && name !== 'TMP') return undefined;
  return temporary ?? `${home}/AppData/Local/Temp`;
}

/** Returns a path's network share, such as `//server/share`. Undefined for a local path. */
export function shareOf(path: string): string | undefined {
  return /^\/\/[^/]+\/[^/]+/.exec(path)?.[0].toLowerCase();
}

function folded(path: string): string {
  return path.replaceAll('\\', '/').toLowerCase();
}

/**
 * Converts a Windows path to its place in WSL, where programs of Windows get paths in their own
 * form.
 */
function asMounted(path: string): string {
  if (!/^(?:[A-Za-z]:[\\/]|\\\\[\w.$-]+\\\w)/.test(path)) return path;
  return path
    .replaceAll('\\', '/')
    .replace(/^(.):/, (_, drive: string) => `/mnt/${drive.toLowerCase()}`)
    .replace(/^\/\/wsl(?:\$|\.localhost)\/[^/]+\/?/i, '/');
}

function withDrive(path: string, directory: string): string {
  for (const prefix of DRIVE_PREFIXES) {
    if (prefix.test(path)) return path.replace(prefix, '$1:/');
  }
  // `D:name` is relative to the last directory on that drive, which only the shell knows.
  const isOnOtherDrive =
    /^[a-z]:/i.test(path) && !isSamePath(path.slice(0, 2), directory.slice(0, 2));
  return isOnOtherDrive ? `${path.slice(0, 2)}/${path.slice(2)}` : path;
}

/** Removes the end of a name that Windows ignores: it opens `a` for `a.`, `a ` and `a::$DATA`. */
function withoutIgnoredEnd(name: string): string {
  const plain = name.replace(/::\$DATA$/i, '');
  let end = plain.length;
  while (end > 0 && '. '.includes(plain.charAt(end - 1))) end -= 1;
  // `*.` is a pattern, which selects fewer files than `*`.
  return end === 0 || plain.includes('*') ? plain : plain.slice(0, end);
}
