/**
 * The command line of `halo-verify` and its exit codes (`docs/reference/audit-format.md`, "The
 * halo-verify program").
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Command, CommanderError } from 'commander';
import { ARCHIVE_FOLDER } from '#audit/format/format.js';
import type { Pins } from '#audit/verifier/chain-verifier.js';
import type { Finding, Status, VerificationResult } from '#audit/verifier/findings.js';
import { readDatabaseUrl, whyUnreadable } from '#command-line/files/private-file.js';
import {
  declareOptions,
  type GivenOptions,
  gatherOptions,
  type OptionSpec,
} from '#command-line/options/option-table.js';
import { parsePath } from '#command-line/options/option-values.js';
import { applyConsole, type Console, printable } from '#command-line/program/console.js';
import { EXIT_USAGE, UsageError } from '#command-line/program/exit-codes.js';
import { numberText, ProgressLine } from '#command-line/program/progress-line.js';
import { packageVersion } from '#command-line/program/version.js';
import { type ChainLocation, chainPath } from './chain-location.js';
import type { FileFormatProblem } from './file-format.js';
import { notesOn } from './notes.js';
import { readPinnedCheckpoint, readPinnedKey } from './pins.js';
import type { Removed } from './verify-chain.js';

const EXIT_VERIFIED = 0;
/** A record was modified, removed, inserted or reordered. */
const EXIT_TAMPERED = 10;
/** The records are valid, but the beginning or end is missing. */
const EXIT_INCOMPLETE = 11;
/** The log cannot be read or has a newer format, so there is no verdict. */
const EXIT_UNREADABLE = 12;

const EXIT_CODES: Readonly<Record<Status, number>> = {
  verified: EXIT_VERIFIED,
  tampered: EXIT_TAMPERED,
  incomplete: EXIT_INCOMPLETE,
  unreadable: EXIT_UNREADABLE,
};

const OPTIONS = [
  { name: 'key', value: 'FILE', help: 'Public key that must have signed the audit log' },
  {
    name: 'checkpoint',
    value: 'FILE',
    help: 'Published checkpoint that the audit log must contain',
  },
  { name: 'data-dir', value: 'DIR', help: 'Verify the audit log in a server’s data directory' },
  { name: 'database-url-file', value: 'FILE', help: 'Verify the audit log in a database' },
  { name: 'database-insecure-tls', help: 'Allow a remote database without sslmode=verify-full' },
  {
    name: 'audit-archive-dir',
    value: 'DIR',
    help: 'Archives that precede the audit log (default with --data-dir: its archive folder)',
  },
  {
    name: 'skip-removed',
    help: 'Accept that retention removed the first records, and report their range; needs --key',
  },
  {
    name: 'period',
    help: 'Verify the export of a period, and report the times that it covers; needs --key',
  },
  { name: 'json', help: 'Print JSON output' },
] as const satisfies ReadonlyArray<OptionSpec<string>>;
type Name = (typeof OPTIONS)[number]['name'];

const EPILOGUE = `
FILE is an export (JSON Lines, ending in a checkpoint), and DIR is a directory
of segments. A data directory or database can be verified while a server writes
to it. Without --key or --checkpoint, only the log’s internal consistency is
verified. Exit codes: 0 verified, 10 tampered, 11 incomplete, 12 unreadable,
2 usage error.
`;

/** Progress is shown only on a terminal. */
export interface TerminalEnvironment {
  readonly isTerminal: boolean;
}

export async function runHaloVerify(
  args: readonly string[],
  console: Console,
  terminal: TerminalEnvironment,
): Promise<number> {
  const end = { exitCode: EXIT_VERIFIED };
  const command = applyConsole(new Command('halo-verify'), console).version(packageVersion());
  declareVerify(command, console, terminal, (exitCode) => {
    end.exitCode = exitCode;
  });
  try {
    await command.parseAsync([...args], { from: 'user' });
    return end.exitCode;
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    return error.exitCode === 0 ? 0 : EXIT_USAGE;
  }
}

/** Declares the command, for both `halo-verify` and `halo audit verify`. */
export function declareVerify(
  command: Command,
  console: Console,
  terminal: TerminalEnvironment,
  onEnd: (exitCode: number) => void,
): void {
  command
    .description('Verify that an audit log has not been modified, truncated or reordered.')
    .argument('[FILE|DIR]', 'Export file or directory of segments to verify')
    .addHelpText('after', EPILOGUE);
  declareOptions(command, OPTIONS);
  command.action(async (path: string | undefined) => {
    let location: ChainLocation | undefined;
    try {
      const given = gatherOptions(command, OPTIONS, console.environment);
      location = await resolveLocation(path, given);
      onEnd(await verify(location, given, console, terminal));
    } catch (error) {
      const isUsage = error instanceof UsageError;
      const name = location === undefined ? 'it' : nameOf(location);
      const text = isUsage ? error.message : `${name} cannot be read: ${whyUnreadable(error)}`;
      console.err(`halo-verify: ${printable(text)}\n`);
      onEnd(isUsage ? EXIT_USAGE : EXIT_UNREADABLE);
    }
  });
}

/** Returns where the log is. The command line takes precedence over the environment. */
async function resolveLocation(
  path: string | undefined,
  given: GivenOptions<Name>,
): Promise<ChainLocation> {
  const named = (['data-dir', 'database-url-file'] as const).filter(
    (name) => given.text(name) !== undefined,
  );
  const onCommandLine = named.filter((name) => given.origin(name) === `--${name}`);
  const count = onCommandLine.length + (path === undefined ? 0 : 1);
  const inEnvironment = count === 0 ? named : [];
  if (count > 1 || inEnvironment.length > 1) {
    throw new UsageError('specify only one of FILE, DIR, --data-dir or --database-url-file');
  }
  if (path !== undefined) return { kind: 'path', path };
  const [name] = count === 1 ? onCommandLine : inEnvironment;
  if (name === undefined) {
    throw new UsageError(
      'missing audit log to verify: specify FILE, DIR, --data-dir or --database-url-file. ' +
        'To get a FILE from a running server, run `halo audit export FILE`',
    );
  }
  const file = parsePath(given.origin(name), given.text(name) ?? '');
  if (name === 'data-dir') return { kind: 'data-dir', dataDir: file };
  const url = await readDatabaseUrl(file);
  return { kind: 'database', url, insecureTls: given.on('database-insecure-tls') };
}

function nameOf(location: ChainLocation): string {
  return location.kind === 'database' ? 'the database' : chainPath(location);
}

async function verify(
  location: ChainLocation,
  given: GivenOptions<Name>,
  console: Console,
  { isTerminal }: TerminalEnvironment,
): Promise<number> {
  const pins = await readPins(given);
  const removed = readRemoved(location, given);
  // Loaded lazily, so that other `halo` commands do not pay for it.
  const { verifyChain } = await import('./verify-chain.js');
  const bar = isTerminal && !given.on('json') ? new ProgressLine(console) : undefined;
  let result: VerificationResult;
  try {
    result = await verifyChain(location, pins, bar && ((progress) => bar.show(progress)), removed);
  } finally {
    bar?.clear();
  }
  if (given.on('json')) {
    console.out(`${JSON.stringify(jsonOf(result))}\n`);
  } else {
    console.out(textOf(result, await findFormatProblem(location, result)));
  }
  return EXIT_CODES[result.status];
}

function readRemoved(location: ChainLocation, given: GivenOptions<Name>): Removed {
  if (given.on('period')) {
    if (location.kind === 'path' && given.text('key') !== undefined) return { isPeriod: true };
    throw new UsageError('--period needs an export, and --key with the key of its first record');
  }
  const isSkipped = given.on('skip-removed');
  if (isSkipped && given.text('key') === undefined) {
    throw new UsageError('--skip-removed needs --key, because anyone can sign a removal');
  }
  const named = given.text('audit-archive-dir');
  if (named !== undefined) {
    const archiveDir = parsePath(given.origin('audit-archive-dir'), named);
    if (existsSync(archiveDir)) return { archiveDir, isSkipped };
    throw new UsageError(`the archive directory ${archiveDir} does not exist`);
  }
  if (isSkipped || location.kind !== 'data-dir') return { isSkipped };
  return { archiveDir: join(location.dataDir, ARCHIVE_FOLDER) };
}

async function findFormatProblem(
  location: ChainLocation,
  { records }: VerificationResult,
): Promise<FileFormatProblem | undefined> {
  if (location.kind === 'database' || records > 0) return undefined;
  const { detectFormatProblem } = await import('./file-format.js');
  return detectFormatProblem(chainPath(location));
}

async function readPins(given: GivenOptions<Name>): Promise<Pins> {
  const keyPath = given.text('key');
  const checkpointPath = given.text('checkpoint');
  return {
    ...(keyPath === undefined ? {} : { key: await readPinnedKey(given.origin('key'), keyPath) }),
    ...(checkpointPath === undefined
      ? {}
      : { checkpoint: await readPinnedCheckpoint(given.origin('checkpoint'), checkpointPath) }),
  };
}

function jsonOf(result: VerificationResult): object {
  const { status, isPinned, records, chain, head, pending, finding, endFinding } = result;
  const { unchecked, removed, restores, period } = result;
  return {
    ok: status === 'verified',
    status,
    pinned: isPinned,
    records,
    ...(chain === undefined ? {} : { chain }),
    ...(head === undefined ? {} : { head }),
    ...(pending === undefined ? {} : { pending }),
    ...(unchecked === undefined ? {} : { unchecked }),
    ...(removed === undefined ? {} : { removed }),
    ...(period === undefined ? {} : { period }),
    ...(restores === 0 ? {} : { restores }),
    ...(finding === undefined ? {} : { firstBad: findingOf(finding) }),
    ...(endFinding === undefined ? {} : { endBad: findingOf(endFinding) }),
  };
}

function findingOf({ seq, check, expected, found }: Finding): object {
  return { seq, check, expected, found };
}

const VERDICTS: Readonly<Record<Status, string>> = {
  verified: 'verified',
  tampered: 'NOT VERIFIED: tampered with',
  incomplete: 'NOT VERIFIED: incomplete',
  unreadable: 'NOT VERIFIED: the format version is newer than this program supports',
};

function textOf(result: VerificationResult, formatProblem: FileFormatProblem | undefined): string {
  const { status, isPinned, records, chain, head, pending, unchecked, restores } = result;
  const verdict =
    formatProblem === undefined ? VERDICTS[status] : `NOT VERIFIED: ${formatProblem.verdict}`;
  const lines = [verdict, `records   ${numberText(records)}`];
  if (chain !== undefined) lines.push(`chain     ${chain}`);
  if (head !== undefined) lines.push(`head      ${head.seq} ${head.hash}`);
  if (pending !== undefined && pending > 0) {
    lines.push(
      `pending   ${numberText(pending)}: not verified, because they are not in the log yet`,
    );
  }
  if (result.period) lines.push(`period    ${result.period.since} to ${result.period.until}`);
  if (result.removed !== undefined) {
    const { from, to } = result.removed;
    lines.push(`removed   ${from} to ${to}: not checked, and a signed event names their removal`);
  }
  if (restores > 0) {
    const which = 'see the chain.restore_accepted records';
    lines.push(`restores  ${numberText(restores)}: published records were lost, ${which}`);
  }
  for (const finding of [result.finding, result.endFinding]) {
    if (finding === undefined) continue;
    lines.push(`record    ${finding.seq}`, `check     ${finding.check}`);
    lines.push(`expected  ${finding.expected}`, `found     ${finding.found}`);
  }
  for (const [index, note] of (formatProblem?.note ?? notesOn(result)).entries()) {
    lines.push((index === 0 ? 'note' : '').padEnd(10) + note);
  }
  if (unchecked !== undefined && isPinned) {
    lines.push(`unchecked ${unchecked.from} to ${unchecked.to}: the pinned checkpoint covers them`);
  } else if (unchecked !== undefined) {
    const { from, to } = unchecked;
    lines.push(
      `unchecked ${from} to ${to}: the signing key is unknown, so these and all later records are`,
      `          unauthenticated. Use --key with the public key that signed record ${from}.`,
    );
  }
  if (isPinned) lines.push('pinned    yes');
  else if (status === 'verified') {
    lines.push(
      'pinned    no: self-asserted. Anyone can create such a log with their own key: use --key.',
    );
  }
  return lines.map((line) => `${printable(line)}\n`).join('');
}
