/**
 * Finds the command inside a *wrapper*: a program that runs another command, such as `sudo`,
 * `xargs` or `sh -c`. The inner command is decided too, so that a wrapper cannot hide it from
 * rules.
 */
import { wordSet } from '../targets/options.js';
import { foundPaths } from './files.js';
import type { Inner } from './inner.js';
import { innerOfWindowsShell } from './windows.js';
import type { Argument } from './words.js';

interface Wrapper {
  /** The options that take the next argument as their value. */
  readonly valued?: string;
  /** How many operands precede the command. */
  readonly operands?: number;
  /** Markers such as `--`. If one is present, the command follows it. */
  readonly after?: string;
}

const NPX = { valued: '-p --package -w --workspace' };
const NIX = { after: '-c --command' };
const TIMEOUT = { valued: '-k -s --kill-after --signal', operands: 1 };
/** The wrappers, by name. A name with a space includes a subcommand. */
const WRAPPERS = new Map<string, Wrapper>([
  ...['builtin', 'busybox', 'chronic', 'command', 'nohup', 'setsid', 'unbuffer'].map(plain),
  ...['bundle exec', 'pipenv run', 'poetry run', 'pnpm exec', 'pnpm dlx', 'yarn exec'].map(plain),
  ...['noglob', 'nocorrect', 'microk8s', 'asdf exec', 'pyenv exec', 'rbenv exec'].map(plain),
  ...['rtk', 'rtk proxy', 'rtk err', 'rtk test', 'rtk summary'].map(plain),
  ...['op run', 'doppler run', 'infisical run', 'dotenv', 'dotenvx run'].map(afterDashes),
  ...['mise exec', 'mise x', 'chamber exec', 'devbox run'].map(afterDashes),
  ['nix develop', NIX],
  ['nix shell', NIX],
  ['conda run', { valued: '-n -p --name --prefix --cwd' }],
  ['arch', { valued: '-arch -d -e' }],
  ['strace', { valued: '-e -o -p -s -u' }],
  ['taskset', { operands: 1 }],
  ['parallel', { valued: '-j -n -I --jobs' }],
  ['sudo', { valued: '-u -g -h -p -r -t -C -D -R -T -U --user --group --chdir --prompt' }],
  ['sshpass', { valued: '-p -f -d -P' }],
  ['doas', { valued: '-u -C' }],
  ['env', { valued: '-u -C -P --unset --chdir' }],
  ['exec', { valued: '-a' }],
  ['nice', { valued: '-n --adjustment' }],
  ['ionice', { valued: '-c -n' }],
  ['caffeinate', { valued: '-t -w' }],
  ['stdbuf', { valued: '-i -o -e' }],
  ['time', { valued: '-f -o --format --output' }],
  ['timeout', TIMEOUT],
  ['gtimeout', TIMEOUT],
  ['flock', { valued: '-w -E --timeout', operands: 1 }],
  ['watch', { valued: '-n --interval' }],
  ['xargs', { valued: '-a -d -E -I -J -L -n -P -s --max-args --max-procs --delimiter' }],
  ['npx', NPX],
  ['bunx', NPX],
  ['npm exec', NPX],
  ['uv run', { valued: '-p --python --with --project --directory --extra --group --env-file' }],
  ['direnv exec', { operands: 1 }],
  ['aws-vault exec', { valued: '-d --duration --region', operands: 1 }],
]);
/** On macOS, the GNU versions of these programs have a `g` before their names. */
const GNU_PROGRAMS = wordSet(`rm rmdir unlink shred cp mv ln install dd tee truncate touch mkdir
  chmod chown cat tac head tail base64 grep sort ls stat find xargs env nice nohup`);
const SHELLS = new Set(['sh', 'bash', 'zsh', 'dash', 'ksh', 'ash', 'fish']);
const FIND_RUNS = /^-(?:exec|ok)(?:dir)?$/;

/** Commands whose output only sets up the environment, for `eval` or `source`. */
const ENVIRONMENT_SETUPS = [
  '(?:py|rb|nod|go|j|pl)env (?:virtualenv-)?init',
  '(?:mise|rtx) (?:activate|env|hook-env)',
  '(?:direnv (?:export|hook)|(?:brew|devbox) shellenv|(?:fnm|opam|luarocks) (?:env|path))',
  String.raw`(?:conda|mamba|micromamba|pixi) shell[. -](?:\w+ )?hook`,
  '(?:ssh-agent|dircolors|keychain|path_helper|go env|poetry env activate)',
  '(?:minikube (?:docker|podman)-env|docker-machine env|aws configure export-credentials)',
  String.raw`(?:starship init|zoxide init|op signin|\w+ completion)`,
].join('|');
const ENVIRONMENT_SETUP = new RegExp(
  String.raw`^"?(?:[$<]\(|\x60) ?(?:[\w~$./-]*/)?(?:${ENVIRONMENT_SETUPS})` +
    String.raw`(?: [\w =./-]*)?(?:2>/dev/null)? ?[)\x60]"?$`,
);

/** Whether the only argument of `eval` or `source` just sets up a tool's environment. */
export function isEnvironmentSetup(source: string): boolean {
  return source.length <= 256 && ENVIRONMENT_SETUP.test(source);
}

function plain(name: string): [string, Wrapper] {
  return [name, {}];
}

function afterDashes(name: string): [string, Wrapper] {
  return [name, { after: '--' }];
}

/** Returns the command or script that the program runs, or undefined if it is not a wrapper. */
export function innerOf(program: string, args: readonly Argument[]): Inner | undefined {
  if (SHELLS.has(program)) return scriptOfShell(args);
  const plainName = program.slice(1);
  if (program.startsWith('g') && GNU_PROGRAMS.has(plainName)) {
    return {
      command: [{ value: plainName, computed: false, pos: 0, end: 0 }, ...args],
      options: [],
    };
  }
  if (program === 'eval') return { script: args };
  if (program === 'trap') return { script: args.slice(0, 1).filter(isOperand) };
  if (program === 'source' || program === '.') return scriptOfFile(args[0]);
  const at = args.findIndex(({ value }) => ['-c', '--command', '-S'].includes(value));
  const isScript = (program === 'flock' && at === 1) || (program === 'npx' && at === 0);
  if (isScript || (program === 'su' && at >= 0)) {
    return { script: args.slice(at + 1, at + 2) };
  }
  if (program === 'env' && args[0]?.value === '-S') return { script: args.slice(1) };
  if (program === 'command' && /^-p?[vV]$/.test(args[0]?.value ?? '')) return undefined;
  const withSubcommand = WRAPPERS.get(`${program} ${args[0]?.value}`);
  const wrapper = withSubcommand ?? WRAPPERS.get(program);
  if (wrapper === undefined) return innerOfWindowsShell(program, args);
  const start = commandStart(wrapper, args, withSubcommand ? 1 : 0);
  const command = args.slice(start);
  return program === 'watch' ? { script: command } : { command, options: args.slice(0, start) };
}

/** The script of a shell that a program starts elsewhere, as in `docker exec db sh -c …`. */
export function scriptAmong(args: readonly Argument[]): readonly Argument[] {
  if (!args.some(({ value }) => value.includes('<<'))) return [];
  const at = args.findLastIndex(({ value }) => SHELLS.has(value.replace(/^\/[\w/]*\//, '')));
  const inner = at < 0 ? undefined : scriptOfShell(args.slice(at + 1));
  return inner !== undefined && 'script' in inner ? inner.script : [];
}

/**
 * The commands of `find -exec` and `xcrun`, the script that Node runs, or a Halos program that pnpm
 * or Yarn runs. Unlike a wrapper, these programs keep their own facts.
 */
export function embeddedCommands(program: string, args: readonly Argument[]): Argument[][] {
  if (program === 'node') {
    const at = args.findIndex(isOperand);
    return /^\S+\.[cm]?js$/.test(args[at]?.value ?? '') ? [args.slice(at)] : [];
  }
  if (program === 'xcrun' && !/^--?(?:f|find)$/.test(args[0]?.value ?? '')) {
    return [args.slice(commandStart({ valued: '--sdk -sdk --toolchain -f --find' }, args, 0))];
  }
  // pnpm and Yarn can run a package's program without `exec`.
  if (['pnpm', 'yarn'].includes(program) && /^halo/.test(args[0]?.value ?? '')) return [[...args]];
  if (program !== 'find') return [];
  const commands: Argument[][] = [];
  const found = foundPaths(args);
  let open: Argument[] | undefined;
  for (const arg of args) {
    if (open === undefined) {
      if (!FIND_RUNS.test(arg.value)) continue;
      open = [];
      commands.push(open);
    } else if (arg.value === ';' || arg.value === '+') open = undefined;
    else if (!arg.value.includes('{}')) open.push(arg);
    else {
      const guesses = found.map((path) => arg.value.replace('{}', () => path));
      open.push({ ...arg, computed: true, guesses });
    }
  }
  return commands;
}

/** Returns the index at which the inner command starts, after the wrapper's own arguments. */
function commandStart(wrapper: Wrapper, args: readonly Argument[], from: number): number {
  const marker = args.findIndex(({ value }) => wrapper.after?.split(' ').includes(value));
  if (marker >= 0) return marker + 1;
  const valued = wrapper.valued?.split(' ') ?? [];
  let operands = wrapper.operands ?? 0;
  for (let at = from; at < args.length; at += 1) {
    const value = args[at]?.value ?? '';
    if (value.startsWith('-')) {
      // In `-Eu root`, the last letter takes the value.
      const option = /^-[A-Za-z]+$/.test(value) ? firstValued(value, valued) : value;
      if (valued.includes(option) || valued.includes(value)) at += 1;
    } else if (operands > 0) operands -= 1;
    else if (!/^\w+=/.test(value)) return at;
  }
  return args.length;
}

/**
 * The first option in a cluster such as `-Eu` that takes a value. Empty if there is none, or if its
 * value is attached, as in `-uroot`.
 */
function firstValued(options: string, valued: readonly string[]): string {
  const at = [...options].findIndex((letter) => valued.includes(`-${letter}`));
  return at === options.length - 1 ? `-${options[at]}` : '';
}

function scriptOfShell(args: readonly Argument[]): Inner | undefined {
  let hasScript = false;
  for (let at = 0; at < args.length; at += 1) {
    const value = args[at]?.value ?? '';
    if (!/^[-+]/.test(value)) {
      return hasScript ? { script: args.slice(at, at + 1) } : scriptOfFile(args[at]);
    }
    if (value === '--version' || value === '--help') return undefined;
    if (/^-[a-z]*s/.test(value)) break;
    if (/^-[A-Za-z]*c/.test(value)) hasScript = true;
    if (/^[-+][a-z]*[oO]$|^--(?:rcfile|init-file)$/.test(value)) at += 1;
  }
  return { readsScript: true };
}

/** Returns a script on standard input if `file` is a stream. An ordinary file is not inspected. */
function scriptOfFile(file: Argument | undefined): Inner | undefined {
  return /^(?:<\(|\/dev\/stdin$)/.test(file?.value ?? '') ? { readsScript: true } : undefined;
}

function isOperand({ value }: Argument): boolean {
  return !value.startsWith('-');
}
