/**
 * Derives `inspects`, a fact that policy rules can test: the command only queries the host,
 * database or application that it connects to. Unlike `readOnly`, it follows what is sent there,
 * such as a remote command or an SQL statement. `ssh web uptime` inspects, and `ssh web reboot`
 * does not. Anything unknown may be a change.
 */
import { forEachChild, parse, type SyntaxNode } from 'unbash';
import type { Text } from '../hooks/files.js';
import { programOf } from '../shell/programs.js';
import { remoteCallOf } from '../shell/ssh.js';
import { ELIDED } from '../shell/words.js';
import { innerOf } from '../shell/wrappers.js';
import { platformBehindRunner } from './destinations.js';
import { COPIERS, HTTP_CLIENTS, isPlatform, REMOTE_PATH, usesDatabase } from './hosts.js';
import { operandsOf, ownArguments, wordSet } from './options.js';
import { onlyQueries } from './queries.js';
import { isReadOnly } from './read-only.js';
import type { Invocation } from './tools.js';

/**
 * How many commands may be nested. Six allow `ssh`, `sudo`, `docker exec`, `sh -c` and a client
 * inside each other.
 */
const DEPTH_MAX = 6;
/** A longer script is not parsed again, and counts as a change. */
const SCRIPT_LENGTH_MAX = 4_096;

const DIAGNOSTICS = wordSet(`uptime free top htop vmstat iostat netstat lsof lsblk nproc w who last
  pgrep ping dig nslookup host getent traceroute zcat zgrep readlink tree pg_isready`);
/** Programs that read with one of `READ_VERBS`. */
const SERVICE_TOOLS = wordSet('systemctl docker docker-compose podman pm2 supervisorctl');
/**
 * Subcommands that only group verbs, such as `compose` in `docker compose ps`. They are skipped to
 * find the verb of a service tool or of a hosting platform's CLI.
 */
const GROUPS = wordSet(`compose container image volume network service stack system app apps env
  secret secrets machine machines volumes scale checks deployments functions d1 kv key migrations`);
const READ_VERBS =
  wordSet(`status ps log logs tail ls list show get info inspect top stats images df
  version cat is-active is-enabled list-units list-timers details history`);
/** Verbs of a platform's CLI that only read, or that change nothing but the device. */
const PLATFORM_READS = wordSet('pull build dev open whoami download diagnose');
/** Subcommands of a platform's CLI that print a list if no verb follows them. */
const PLATFORM_LISTS = wordSet('config releases addons domains apps pg variables');
/** Options that take a value, so that the word after them is not mistaken for the verb. */
const OPTION_WITH_VALUE =
  /^-[acdefHpruw]$|^--(?:app|remote|context|host|file|env|env-file|user|project)$/;
/** Options with which an HTTP client sends a body, or takes further options from a file. */
const SENDS_BODY = /^-[a-zA-Z]*[dFTK]|^--(?:data|form|json|upload|post|body|method|config)/;
/** An option that sets an HTTP method other than GET or HEAD. */
const WRITING_METHOD = /(?:^| )(?:-[a-zA-Z]*X ?|--request[ =])(?! |GET\b|HEAD\b)/;

/**
 * Whether a command only queries its destination. `input` is the command's standard input, or empty
 * if that is unknown.
 */
export function onlyInspects(invocation: Invocation, input: string, depth = 0): boolean {
  const { program, args } = platformBehindRunner(invocation);
  const words = args.map(({ value }) => value);
  if (depth > DEPTH_MAX) return false;
  if (depth > 0 && savesFile(program, words)) return false;
  if (isReadOnly({ program, args }, false) || DIAGNOSTICS.has(program)) return true;
  if (usesDatabase(program)) return onlyQueries(program, args, input);
  if (isPlatform(program)) return inspectsPlatform(args, input);
  if (SERVICE_TOOLS.has(program)) return inspectsService(args, input, depth);
  if (HTTP_CLIENTS.has(program))
    return !words.some((word) => SENDS_BODY.test(word)) && !WRITING_METHOD.test(words.join(' '));
  if (COPIERS.has(program)) return isDownload(args);
  switch (program) {
    case 'ssh':
      return inspectsHost(args, input, depth);
    case 'kubectl':
    case 'oc': {
      const own = ownArguments(args);
      const isExec = operandsOf(own, () => true)[0]?.value === 'exec';
      return isExec && inspectsCommand(args.slice(own.length + 1), input, depth);
    }
    case 'journalctl':
      return !words.some((word) => /^--(?:vacuum|rotate|flush)/.test(word));
    case 'env':
    case 'hostname':
      return args.length === 0;
    case 'ansible':
    case 'ansible-playbook':
      return /(?:^| )(?:--check|--syntax-check|--list-\w+|-m (?:ping|setup))(?: |$)/.test(
        words.join(' '),
      );
    default:
      return false;
  }
}

/**
 * Whether a command saves a file. That is harmless on the device, but a change if the command runs
 * on the destination.
 */
function savesFile(program: string, words: readonly string[]): boolean {
  const text = words.join(' ');
  if (program === 'wget') return !/O ?-(?: |$)|--spider/.test(text);
  if (program === 'curl')
    return /(?:^| )(?:-[a-zA-Z]*[oO]|--output|--remote-name)(?! \/dev\/null)/.test(text);
  return COPIERS.has(program);
}

/**
 * Whether a copy is a download, which means that a local path directly follows the last remote one.
 */
function isDownload(args: readonly Text[]): boolean {
  if (args.some(({ value }) => value.startsWith('--remove-s'))) return false;
  const at = args.findLastIndex(({ value }) => REMOTE_PATH.test(value));
  return at >= 0 && /^[^-$]/.test(args[at + 1]?.value ?? '');
}

function inspectsHost(args: readonly Text[], input: string, depth: number): boolean {
  const { command = [], runsInput } = remoteCallOf('ssh', args) ?? {};
  // `ssh -N` only forwards ports, and `ssh -G` only prints its configuration.
  if (command.length === 0 && args.some(({ value }) => /^-[fnTqv]*[NG]/.test(value))) return true;
  if (runsInput) return inspectsScript(input, '', depth);
  return inspectsScript(command.map(({ value }) => value).join(' '), input, depth);
}

/** Returns a command's operands, starting at its verb. */
function fromVerb(args: readonly Text[]): Text[] {
  const operands = operandsOf(args, (option) => OPTION_WITH_VALUE.test(option));
  return operands.slice(operands.findIndex(({ value }) => !GROUPS.has(value)));
}

function inspectsService(args: readonly Text[], input: string, depth: number): boolean {
  const [verb, container] = fromVerb(args);
  if (verb?.value !== 'exec' || container === undefined) return READ_VERBS.has(verb?.value ?? '');
  return inspectsCommand(args.slice(args.indexOf(container) + 1), input, depth);
}

function inspectsPlatform(args: readonly Text[], input: string): boolean {
  const [verb = '', next] = fromVerb(args).map(({ value }) => value);
  if (verb === 'pg:psql' || verb === 'execute') return onlyQueries('psql', args, input);
  if (PLATFORM_LISTS.has(verb)) {
    return (
      (next === undefined || READ_VERBS.has(next)) &&
      !args.some(({ value }) => value.startsWith('--set'))
    );
  }
  const last = verb.slice(verb.lastIndexOf(':') + 1);
  return READ_VERBS.has(last) || PLATFORM_READS.has(last);
}

function inspectsCommand([name, ...rest]: readonly Text[], input: string, depth: number): boolean {
  if (name === undefined || depth > DEPTH_MAX) return false;
  const program = programOf(name);
  const args = rest.map((word) => ({ pos: 0, end: 0, ...word }));
  const inner = args.length === 0 ? undefined : innerOf(program, args);
  if (inner === undefined) return onlyInspects({ program, args }, input, depth + 1);
  if ('command' in inner) return inspectsCommand(inner.command, input, depth + 1);
  if (!('script' in inner) || inner.language !== undefined) return false;
  return inspectsScript(inner.script.map(({ value }) => value).join(' '), input, depth + 1);
}

function inspectsScript(source: string, input: string, depth: number): boolean {
  if (source.trim() === '' || source.length > SCRIPT_LENGTH_MAX || source.includes(ELIDED))
    return false;
  // A pipe or a redirection inside the script replaces its input.
  const own = /[|<]/.test(source) ? '' : input;
  const pending: SyntaxNode[] = [parse(source)];
  for (let node = pending.pop(); node !== undefined; node = pending.pop()) {
    if (mayChange(node, own, depth)) return false;
    forEachChild(node, (child) => void pending.push(child));
  }
  return true;
}

function mayChange(node: SyntaxNode, input: string, depth: number): boolean {
  if (node.type === 'Script') return 'errors' in node && !!node.errors?.length;
  if (node.type === 'Redirect') {
    const harmless = node.operator.endsWith('&') ? /^\d$/ : /^\/dev\/null$/;
    return node.operator.includes('>') && !harmless.test(node.target?.value ?? '');
  }
  if (node.type !== 'Command' || node.name === undefined) return false;
  const words = [node.name, ...node.args].map((word) => (word.type === 'Word' ? word.value : ''));
  return !inspectsCommand(
    words.map((value) => ({ value, computed: value.includes('$') })),
    input,
    depth,
  );
}
