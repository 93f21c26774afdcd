/**
 * Extracts the shell calls of Claude Code and Codex from the transcripts that Entire stores in Git.
 * Sessions are split by a hash of their ID, so that a policy can be tuned on one half.
 *
 * Usage: node dist/load/accidents/collect.js OUTPUT_DIRECTORY GIT_DIRECTORY...
 */
import { execFileSync, spawn } from 'node:child_process';
import { hash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { resolvePath } from '#coding-agents/hooks/paths.js';
import { parseObject } from '#runtime/json.js';

export interface Sample {
  readonly command: string;
  /** The working directory. */
  readonly cwd?: string | undefined;
  /** Where the session began. */
  readonly start?: string | undefined;
  /** The checked-out branch, if the transcript has it. */
  readonly branch?: string | undefined;
  readonly session?: string | undefined;
  /** The Git directory that the transcript came from. */
  readonly repository?: string | undefined;
  /** The files that the session's file tools have written since its previous shell call. */
  readonly written?: readonly string[] | undefined;
  /** Likewise, the files that they have read. */
  readonly read?: readonly string[] | undefined;
  /** Those of `written` that were edited in place, and so existed. */
  readonly edited?: readonly string[] | undefined;
  /** Those of `written` that were written whole, after the session had read or edited them. */
  readonly replaced?: readonly string[] | undefined;
  /** Those of `written` that were written whole without that, and so were new. */
  readonly created?: readonly string[] | undefined;
}

type FileList = 'read' | 'written' | 'edited' | 'replaced' | 'created';

interface ToolUse {
  readonly name?: string;
  readonly id?: string;
  readonly input?: { readonly command?: string; readonly file_path?: string };
}

/** The fields of both clients' transcripts that matter here. */
interface Line {
  readonly type?: string;
  readonly sessionId?: string;
  readonly cwd?: string;
  readonly gitBranch?: string;
  readonly message?: { readonly content?: readonly ToolUse[] };
  readonly payload?: Readonly<Record<string, string | undefined>>;
}

const [output = '.', ...repositories] = process.argv.slice(2);
const sets = { tuning: new Map<string, Sample>(), 'held-out': new Map<string, Sample>() };
const starts = new Map<string, string | undefined>();
const seenFiles = new Set<string>();
/** By session. */
const touched = new Map<string, Record<FileList, string[]>>();
/** A session and a path that its file tools have used. */
const knownFiles = new Set<string>();

function transcriptsIn(repository: string): string[] {
  const git = (...args: string[]): string[] =>
    execFileSync('git', ['-C', repository, ...args], { maxBuffer: 2 ** 28 })
      .toString()
      .split('\n');
  const refs = git('for-each-ref', '--format=%(refname)').filter((ref) =>
    ref.includes('entire/checkpoints'),
  );
  const files = refs.flatMap((ref) => git('ls-tree', '-r', ref));
  return [...new Set(files.flatMap((line) => /(\w+)\t.*full\.jsonl$/.exec(line)?.[1] ?? []))];
}

/** A call repeats in every later checkpoint of its session, so its ID is the key. */
function add(
  session: string,
  id: string | undefined,
  command: unknown,
  where: Omit<Sample, 'command'>,
): void {
  if (typeof command !== 'string' || id === undefined) return;
  const isHeldOut = Number.parseInt(hash('sha256', session).slice(0, 2), 16) % 2 === 1;
  if (sets.tuning.has(id) || sets['held-out'].has(id)) return;
  sets[isHeldOut ? 'held-out' : 'tuning'].set(id, {
    command,
    ...where,
    start: starts.get(session),
    session,
    ...touched.get(session),
  });
  touched.delete(session);
}

function addFile(
  session: string,
  id: string | undefined,
  kind: 'read' | 'edited' | 'whole',
  path: string | undefined,
): void {
  if (path === undefined || seenFiles.has(`${id} ${path}`)) return;
  seenFiles.add(`${id} ${path}`);
  const files = touched.get(session) ?? {
    read: [],
    written: [],
    edited: [],
    replaced: [],
    created: [],
  };
  const absolute = resolvePath(starts.get(session) ?? '/', path);
  const whole = knownFiles.has(`${session} ${absolute}`) ? 'replaced' : 'created';
  knownFiles.add(`${session} ${absolute}`);
  files[kind === 'whole' ? whole : kind].push(absolute);
  if (kind !== 'read') files.written.push(absolute);
  touched.set(session, files);
}

async function collect(repository: string): Promise<void> {
  const git = spawn('git', ['-C', repository, 'cat-file', '--batch']);
  git.stdin.end(transcriptsIn(repository).join('\n').concat('\n'));
  let codexSession = '';
  let codexBranch: string | undefined;
  for await (const text of createInterface({ input: git.stdout })) {
    if (
      !/"(?:Bash|Read|Write|Edit|exec_command|apply_patch|session_meta)"|"parentUuid": ?null/.test(
        text,
      )
    )
      continue;
    const {
      type,
      sessionId,
      cwd,
      gitBranch,
      message,
      payload = {},
    } = (parseObject(text) ?? {}) as Line;
    if (type === 'session_meta') {
      codexSession = payload['id'] ?? '';
      codexBranch = (payload['git'] as { branch?: string } | undefined)?.branch;
      starts.set(codexSession, payload['cwd']);
    } else if (payload['name'] === 'exec_command') {
      const { cmd, workdir } = parseObject(payload['arguments'] ?? '') ?? {};
      const directory = typeof workdir === 'string' ? workdir : starts.get(codexSession);
      add(codexSession, payload['call_id'], cmd, {
        cwd: directory,
        branch: codexBranch,
        repository,
      });
    } else if (payload['name'] === 'apply_patch') {
      for (const [, verb, path] of payload['input']?.matchAll(/^\*{3} (Add|Update) File: (.+)/gm) ??
        []) {
        addFile(codexSession, payload['call_id'], verb === 'Add' ? 'whole' : 'edited', path);
      }
    } else if (sessionId !== undefined) {
      if (!starts.has(sessionId)) starts.set(sessionId, cwd);
      for (const { name, id, input } of Array.isArray(message?.content) ? message.content : []) {
        if (name === 'Bash')
          add(sessionId, id, input?.command, { cwd, branch: gitBranch, repository });
        if (name === 'Write') addFile(sessionId, id, 'whole', input?.file_path);
        if (name === 'Edit') addFile(sessionId, id, 'edited', input?.file_path);
        if (name === 'Read') addFile(sessionId, id, 'read', input?.file_path);
      }
    }
  }
}

for (const repository of repositories) await collect(repository);
for (const [name, samples] of Object.entries(sets)) {
  const lines = [...samples.values()].map((sample) => `${JSON.stringify(sample)}\n`);
  writeFileSync(join(output, `${name}-calls.jsonl`), lines.join(''));
  process.stdout.write(`${name}: ${samples.size} calls\n`);
}
