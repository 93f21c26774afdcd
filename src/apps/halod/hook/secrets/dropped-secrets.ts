/**
 * Determines whether a tool call would drop a secret that Git cannot restore. The secrets are those
 * that a gateway recognizes, and therefore hides from the model. No content leaves this module.
 *
 * A secret is kept if any file that the call writes still has it afterward, so a move, a backup and
 * an edit of other lines all pass.
 */
import { readdirSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { FileChange } from '#coding-agents/hooks/file-changes.js';
import { isWithin } from '#coding-agents/hooks/places.js';
import { ALPHABETS, type OwnFormat } from '#secrets/own-formats.js';
import { look } from '../denied-reads.js';
import { realPathOf, statsOf } from '../disk.js';
import { LocalRepositories } from '../repositories.js';
import { keepsValues, missingIn } from './comparison.js';
import { FileTexts } from './file-texts.js';
import { type PlannedFile, PlannedFiles, type Source } from './planned-files.js';
import { PlannedTexts } from './planned-texts.js';
import { Trees } from './trees.js';

/** Up to this many files, reading them is faster than asking Git which of them it has. */
const READ_FIRST_MAX = 16;
/** The most missing secrets of one file that are searched for in Git. More count as dropped. */
const MISSING_MAX = 1_000;
/** The end of a backup's name, such as `.bak`, `.bak.2`, `~` or `-e`. */
const BACKUP_SUFFIX = /(?:[.-](?:bak|backup|old|orig|save|copy|previous|new|e)(?:[.\d_-]*)|~)$/;
/** A line of a private key, which stays intact if the key is indented or quoted differently. */
const KEY_LINE = /[A-Za-z0-9+/=]{16,}/g;

export interface Device {
  readonly projects: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  readonly formats: readonly OwnFormat[];
}

export interface SecretCheck {
  /** A file that would lose a secret. A rewritten file comes before a deleted one. */
  readonly dropped?: { readonly path: string; readonly kind: 'rewrite' | 'deletion' } | undefined;
  /** The real paths of the files that are known to lose no secret, not even an unrecognized one. */
  readonly safePaths: ReadonlySet<string>;
}

/** The secrets of a file that have not been found anywhere else so far. */
interface Loss {
  readonly path: string;
  readonly file: PlannedFile;
  missing: readonly string[];
}

/** `readings` has the call's changes, once for each language in which the call was read. */
export async function checkSecrets(
  readings: readonly (readonly FileChange[])[],
  device: Device,
): Promise<SecretCheck> {
  const inspection = new Inspection(device);
  for (const changes of readings) await inspection.inspect(changes);
  return inspection.result;
}

class Inspection {
  private dropped: SecretCheck['dropped'];
  private readonly safePaths = new Set<string>();
  private readonly repositories: LocalRepositories;
  private readonly trees: Trees;
  private readonly files = new FileTexts();
  private readonly texts = new PlannedTexts(this.files);

  constructor(private readonly device: Device) {
    this.repositories = new LocalRepositories(device.environment);
    this.trees = new Trees(device.projects.map(realPathOf), this.repositories);
  }

  get result(): SecretCheck {
    if (this.dropped !== undefined) this.safePaths.delete(this.dropped.path);
    return { dropped: this.dropped, safePaths: this.safePaths };
  }

  async inspect(changes: readonly FileChange[]): Promise<void> {
    const plan = new PlannedFiles(this.trees, this.repositories);
    for (const change of changes) plan.apply(change);
    const atRisk = this.filesAtRisk(plan);
    const edits = editsByFile(plan.keptSources);
    const losses: Loss[] = [];
    for (const [path, file] of atRisk) {
      const secrets = await this.secretsIn(this.files.of(path));
      if (secrets.length === 0) continue;
      const missing = this.missingOf(secrets, path, plan, edits.get(path) ?? []);
      // With more files, `filesAtRisk` has already left out those that the index has.
      const asksIndex = missing.length > 0 && plan.files.size <= READ_FIRST_MAX;
      if (!asksIndex || !this.isSaved(path, file, path)) losses.push({ path, file, missing });
    }
    const written = plan.keptSources.filter((source) => typeof source !== 'string');
    narrow(losses, () => this.texts.of(written));
    this.searchVariables(losses, plan);
    this.searchGit(losses);
    for (const { path, file, missing } of losses) {
      // One file is enough to ask, but a rewrite is asked about in more sessions than a deletion.
      const isFirst = !this.dropped || (this.dropped.kind === 'deletion' && !file.isDeleted);
      if (missing.length > 0 && isFirst) {
        this.dropped = { path, kind: file.isDeleted ? 'deletion' : 'rewrite' };
      }
    }
  }

  /** Returns the existing files whose content would not stay whole anywhere, smallest first. */
  private filesAtRisk(plan: PlannedFiles): [string, PlannedFile][] {
    const intact = new Set(plan.keptSources);
    const changed = [...plan.files].filter(([path, { isTemporary }]) => {
      if (intact.has(path)) this.safePaths.add(path);
      return !intact.has(path) && !isTemporary;
    });
    const [first = ''] = changed[0] ?? [];
    const folder = changed.reduce(
      (common, [path]) => enclosingFolder(common, path),
      dirname(first),
    );
    const unsaved =
      plan.files.size > READ_FIRST_MAX
        ? changed.filter(([path, file]) => !this.isSaved(path, file, folder))
        : changed;
    return unsaved
      .map(([path, file]) => ({ path, file, stats: statsOf(path) }))
      .filter(({ path, file, stats }) => stats?.isFile() && !this.isGenerated(path, file))
      .sort((one, other) => (one.stats?.size ?? 0) - (other.stats?.size ?? 0))
      .map(({ path, file }) => [path, file]);
  }

  /** A file in a folder such as `build` is no output if the model itself writes or edits it. */
  private isGenerated(path: string, { sources }: PlannedFile): boolean {
    const isByHand = sources.some((source) => typeof source !== 'string');
    return isByHand
      ? this.trees.hasGeneratedName(path, false)
      : this.trees.isGenerated(path, false);
  }

  /** Returns the text of each secret, and for a private key that of each line. */
  private async secretsIn(text: string): Promise<string[]> {
    if (text === '') return [];
    // Most calls change no existing file, and need not load the recognizer.
    const { locateCredentials } = await import('#secrets/credentials.js');
    // A later server can send an alphabet that this release lacks.
    const formats = this.device.formats.filter(({ alphabet }) =>
      Object.hasOwn(ALPHABETS, alphabet),
    );
    const located = locateCredentials(text, formats).sort((a, b) => a.start - b.start);
    const secrets = located.flatMap(({ start, end }) => {
      const secret = text.slice(start, end);
      return (/\n|\\n/.test(secret) && secret.replace(/\\+[nr]/g, '\n').match(KEY_LINE)) || secret;
    });
    return [...new Set(secrets)];
  }

  /**
   * Returns the secrets that are neither in the file's new content, nor in its `edits`, nor in the
   * original of a backup. A secret that survives says nothing about the file's unrecognized values,
   * so the file is safe only if it is edited, or if its lines survive too.
   */
  private missingOf(
    secrets: readonly string[],
    path: string,
    plan: PlannedFiles,
    edits: readonly Source[],
  ): string[] {
    const original = join(dirname(path), basename(path).replace(BACKUP_SUFFIX, ''));
    const sources = [path, original].flatMap((one) => plan.sourcesOf(one));
    const after = this.texts.of([...new Set([...sources, ...edits])]);
    const missing = missingIn(after, secrets);
    if (missing.length > 0) return missing;
    const isEdited = edits.length > 0 && missingIn(this.texts.of(edits), secrets).length === 0;
    if (isEdited || keepsValues(this.files.of(path), after)) this.safePaths.add(path);
    return [];
  }

  /**
   * A build can inline the variables of a project's `.env` files, and does so again the next time.
   * So those files keep the secrets of a deleted file and of a program's output.
   */
  private searchVariables(losses: readonly Loss[], plan: PlannedFiles): void {
    const outputs = losses.filter(({ file }) => file.sources.length === 0);
    if (outputs.length === 0) return;
    const variables = this.device.projects.flatMap((project) =>
      (look(() => readdirSync(project)) ?? [])
        .filter((name) => name.startsWith('.env'))
        .map((name) => realPathOf(join(project, name))),
    );
    narrow(
      outputs.filter(({ path }) => !variables.includes(path)),
      () => this.texts.of(variables.flatMap((path) => plan.sourcesOf(path))),
    );
  }

  /** Searches each index and commit once for all files, because starting Git takes milliseconds. */
  private searchGit(losses: readonly Loss[]): void {
    const byRepository = Map.groupBy(losses, ({ path }) => this.trees.repositoryOf(dirname(path)));
    for (const [repository, own] of byRepository) {
      if (repository === undefined) continue;
      const commits = new Set(own.flatMap(({ file }) => file.commit ?? []));
      for (const source of ['--cached', 'HEAD', ...commits]) {
        const searched = own.filter(
          ({ file, missing }) =>
            missing.length <= MISSING_MAX && !(source === '--cached' && file.resetsIndex),
        );
        narrow(searched, (missing) => this.repositories.search(repository, source, missing));
      }
    }
  }

  /** Whether Git's index has the file's content. Git lists all of `scope`, and only once. */
  private isSaved(path: string, { resetsIndex }: PlannedFile, scope: string): boolean {
    const repository = this.trees.repositoryOf(dirname(path));
    if (repository === undefined || resetsIndex) return false;
    const listed = isWithin(scope, repository) ? scope : repository;
    const isSaved = this.repositories.savedFiles(repository, listed)?.has(path) === true;
    if (isSaved) this.safePaths.add(path);
    return isSaved;
  }
}

/** Removes from the losses the secrets that a text has. `textOf` runs only if any is missing. */
function narrow(losses: readonly Loss[], textOf: (missing: readonly string[]) => string): void {
  const all = [...new Set(losses.flatMap(({ missing }) => missing))];
  if (all.length === 0) return;
  const left = new Set(missingIn(textOf(all), all));
  for (const loss of losses) loss.missing = loss.missing.filter((secret) => left.has(secret));
}

/** Returns, by path, those of the sources that result from editing what that file holds today. */
function editsByFile(sources: readonly Source[]): Map<string, Source[]> {
  const edits = new Map<string, Source[]>();
  for (const edit of sources.filter((source) => typeof source !== 'string')) {
    const inputs = new Set<Source>([edit]);
    for (const input of inputs) {
      if (typeof input === 'string') edits.getOrInsertComputed(input, () => []).push(edit);
      else if ('input' in input) for (const one of input.input) inputs.add(one);
    }
  }
  return edits;
}

function enclosingFolder(folder: string, path: string): string {
  const encloses = isWithin(path, folder) || dirname(folder) === folder;
  return encloses ? folder : enclosingFolder(dirname(folder), path);
}
