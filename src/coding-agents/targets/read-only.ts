/**
 * Derives `readOnly`, a fact that policy rules can test: the command changes nothing at its target,
 * such as its cluster or cloud account. `kubectl get` is read-only, and `kubectl delete` is not. It
 * follows from the verbs that each tool uses by convention, and whatever is unknown may be a
 * change.
 */
import type { Text } from '../hooks/files.js';
import { operandsOf, ownArguments, wordSet } from './options.js';
import { type Invocation, type Tool, toolOf } from './tools.js';

/** Programs that only read or print, or change the shell's own state. */
const PLAIN = wordSet(`: [ [[ test true false cd pushd popd pwd export unset set local declare read
  exit echo printf printenv which type whoami id uname sleep wait ls stat file du df ps basename
  dirname realpath cat tac bat head tail less more nl wc cut tr column paste diff cmp comm seq
  grep egrep fgrep rg jq md5sum sha256sum shasum kubectx kubens stern`);
/** By program, a sign in its arguments that it writes a file or runs a command. */
const PLAIN_UNLESS = new Map([
  ['sort', /(?:^| )(?:-[a-zA-Z]*o|--output)/],
  ['base64', /(?:^| )(?:-o|--output)/],
  ['date', /(?:^| )(?:-s|--set|\d)/],
  ['uniq', /(?:^| )[^-\s]\S* [^-\s]/],
  ['yq', /(?:^| )(?:-[a-z]*[is]\b|--in-?place|--split)/],
  ['sed', /(?:^| )(?:-[a-zE]*[if]|--in-place|--file)|\b[gip\d]*[weW]\b/],
  ['awk', /system|[>|]|(?:^| )-[fi]/],
  ['find', /(?:^| )-(?:delete|exec|ok|fprint|fls)/],
]);
const GIT_READS = wordSet('status log diff show blame grep describe rev-parse ls-files shortlog');

/** Verbs that change nothing in any tool that has them. */
const USUAL_READS = wordSet(`ls log logs status history info version help completion search inspect
  view tree diff plan preview validate lint template render init login logout whoami`);
const READ_PREFIX = /^(?:get|list|describe|show)(?:-|$)/;
/** The verbs that read in AWS, whose operations each start with their verb. */
const AWS_READS = wordSet(`get list describe head lookup search scan query filter select check
  validate estimate simulate preview download decode decrypt wait tail ls presign help assume`);
/** The AWS commands that log in, select a cluster, or query logs. */
const AWS_SESSIONS = wordSet(`configure sso login logout eks:update-kubeconfig codeartifact:login
  logs:start-query logs:stop-query logs:start-live-tail`);
/** The verbs that read in `gcloud` and `az`, whose verb follows any number of groups. */
const NESTED_READS = wordSet(`ls read tail cat du access check-health query exists wait download
  what-if`);
/**
 * The verbs that change in `gcloud` and `az`. What follows one is a resource's name, even if it
 * looks like a verb.
 */
const NESTED_CHANGES = wordSet(`create delete update set add remove deploy start stop restart reset
  resize resume pause suspend run execute call invoke ssh scp connect import export restore promote
  failover upgrade rollback patch replace move enable disable cancel submit publish pull purge
  attach detach clone destroy undelete snapshot write rm mv cp rsync`);
/** Options without a value that can precede a verb. Any other is assumed to have one. */
const SWITCH = /^-[AmqD]$|^--(?:no-|insecure|all\b|debug|quiet|verbose|grpc-web$)|non-interactive$/;
const BUCKET = /^(?:s3|gs):\/\//;
const POD_PATH = /^[\w$][^:]+:/;

/** Whether the command changes nothing at its target. A dry run never does. */
export function isReadOnly({ program, args }: Invocation, dryRun: boolean): boolean {
  if (dryRun || PLAIN.has(program)) return true;
  const text = (): string => args.map(({ value }) => value).join(' ');
  const change = PLAIN_UNLESS.get(program);
  if (change !== undefined) return !change.test(text());
  if (program === 'git') return GIT_READS.has(args[0]?.value ?? '');
  const tool = toolOf(program);
  if (tool === undefined) return false;
  if (args.length === 1 && /^--?version$/.test(text())) return true;
  const own = program === 'terragrunt' ? args : ownArguments(args);
  // An unknown option may have no value after all, and then its neighbor is the verb.
  const words = operandsOf(own, (option) => !SWITCH.test(option)).map(({ value }) => value);
  if (hidesVerb(own, words)) return false;
  if (program === 'aws') return isAwsRead(words, own);
  if (program === 'gcloud' || program === 'az') return isNestedRead(tool, words, own);
  if (words[0] === 'exec') {
    const [inner, ...rest] = args.slice(own.length + 1);
    const name = inner?.value ?? '';
    return !toolOf(name) && isReadOnly({ program: name, args: rest }, false);
  }
  if (words[0] === 'cp' || words[0] === 'rsync') {
    return isDownload(own, program === 'gsutil' ? BUCKET : POD_PATH);
  }
  return (
    !own.some(({ value }) => /^--?(?:migrate-state|force-copy)/.test(value)) && isRead(tool, words)
  );
}

/** Whether a changing verb seems to be an option's value, as in `kubectl --unknown delete logs`. */
function hidesVerb(args: readonly Text[], words: readonly string[]): boolean {
  const first = args.findIndex(({ value }) => value === words[0]);
  const before = args.slice(0, Math.max(first, 0));
  return before.some(({ value }) => /^(?:delete|destroy|apply|uninstall|rm|exec)$/.test(value));
}

function isReadVerb(tool: Tool, word: string): boolean {
  return USUAL_READS.has(word) || tool.reads.has(word) || READ_PREFIX.test(word);
}

function isRead(tool: Tool, words: readonly string[]): boolean {
  const [first = '', second = ''] = words;
  if (tool.groups.has('*')) return isReadVerb(tool, first) || isReadVerb(tool, second);
  return isReadVerb(tool, words.find((word) => !tool.groups.has(word)) ?? '');
}

function isAwsRead(
  [service = '', operation = '']: readonly string[],
  args: readonly Text[],
): boolean {
  if (service === 's3' && /^(?:cp|sync)$/.test(operation)) return isDownload(args, BUCKET);
  const [verb = ''] = operation.replace(/^(?:batch|admin|transact)-/, '').split('-');
  const isSession = AWS_SESSIONS.has(service) || AWS_SESSIONS.has(`${service}:${operation}`);
  return isSession || AWS_READS.has(verb);
}

function isNestedRead(tool: Tool, all: readonly string[], args: readonly Text[]): boolean {
  const [first = '', ...rest] = all.filter((word) => word !== 'alpha' && word !== 'beta');
  if (isReadVerb(tool, first) || (first === 'account' && rest[0] === 'set')) return true;
  if (first === 'storage' && /^(?:cp|rsync)$/.test(rest[0] ?? '')) return isDownload(args, BUCKET);
  const isReading = (word: string): boolean =>
    READ_PREFIX.test(word) || NESTED_READS.has(word) || word === 'login';
  const mayChange = (word: string): boolean =>
    word.includes('$') || NESTED_CHANGES.has(word.split('-', 1)[0] ?? '');
  const at = rest.findIndex((word) => isReading(word) || mayChange(word));
  // A group can look like a read, and then its verb follows.
  return isReading(rest[at] ?? '') && !rest.slice(at + 1).some((word) => NESTED_CHANGES.has(word));
}

/** Whether a copy ends at a path on the device. */
function isDownload(args: readonly Text[], remote: RegExp): boolean {
  const at = args.findLastIndex(({ value }) => remote.test(value));
  const rest = at < 0 ? [] : args.slice(at + 1);
  const destination = rest.find(({ value }) => !/^(?:-r|--recursive)$/.test(value));
  // A variable at the start can hold another bucket.
  return destination !== undefined && !/^(?:-.|[$`{])/.test(destination.value);
}
