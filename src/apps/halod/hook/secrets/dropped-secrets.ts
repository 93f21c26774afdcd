/**
 * Determines whether a tool call would drop a secret that Git cannot restore. The secrets are those
 * that a gateway recognizes, and therefore hides from the model. No content leaves this module.
 *
 * A secret is kept if any file that the call writes still has it afterward, so a move, a backup and
 * an edit of other lines all pass.
 */
import { basename, dirname, join } from 'node:path';
import type { FileChange } from '#coding-agents/hooks/file-changes.js';
import { isWithin } from '#coding-agents/hooks/places.js';
import { ALPHABETS, type OwnFormat } from '#secrets/own-formats.js';
import { realPathOf, statsOf } from '../disk.js';
import { LocalRepositories } from '../repositories.js';
import { FileTexts } from './file-texts.js';
import { type PlannedFile, PlannedFiles } from './planned-files.js';
import { PlannedTexts } from './planned-texts.js';
import { Trees } from './trees.js';

/** Up to this many files, reading them is faster than asking Git which of them it has. */
const READ_FIRST_MAX = 16;
/** The most missing secrets of one file that are searched for elsewhere. More count as dropped. */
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
  /** The real paths of the files that are known to lose no secret. */
  readonly safePaths: ReadonlySet<string>;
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
    for (const [path, file] of this.filesAtRisk(plan)) {
      // One file is enough to ask, but a rewrite is asked about in more sessions than a deletion.
      if (this.dropped !== undefined && (file.isDeleted || this.dropped.kind === 'rewrite'))
        continue;
      const secrets = await this.secretsIn(this.files.of(path));
      if (secrets.length === 0) continue;
      if (this.dropsAny(secrets, path, file, plan)) {
        this.dropped = { path, kind: file.isDeleted ? 'deletion' : 'rewrite' };
      } else this.safePaths.add(path);
    }
  }

  /** Returns the existing files whose content would not stay whole anywhere, smallest first. */
  private filesAtRisk(plan: PlannedFiles): [string, PlannedFile][] {
    const intact = new Set(plan.files.values().flatMap(({ sources }) => sources));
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
      changed.length > READ_FIRST_MAX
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

  private dropsAny(
    secrets: readonly string[],
    path: string,
    file: PlannedFile,
    plan: PlannedFiles,
  ): boolean {
    let missing = missingIn(this.texts.of(file.sources), secrets);
    if (missing.length === 0 || this.isSaved(path, file, path)) return false;
    if (missing.length > MISSING_MAX) return true;
    const written = plan.files.values().flatMap(({ sources }) => sources);
    const elsewhere = [...written.filter((source) => typeof source !== 'string')];
    // A backup can go once its original has all of its secrets.
    const original = join(dirname(path), basename(path).replace(BACKUP_SUFFIX, ''));
    const beside = plan.files.get(original)?.sources ?? [original];
    missing = missingIn(this.texts.of([...beside, ...elsewhere]), missing);
    const repository = this.trees.repositoryOf(dirname(path));
    if (repository === undefined) return missing.length > 0;
    for (const source of file.resetsIndex ? ['HEAD'] : ['--cached', 'HEAD']) {
      if (missing.length === 0) break;
      missing = missingIn(this.repositories.search(repository, source, missing), missing);
    }
    return missing.length > 0;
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

/** Returns the secrets that the text lacks, but stops soon after `MISSING_MAX`. */
function missingIn(text: string, secrets: readonly string[]): string[] {
  const missing: string[] = [];
  let from = 0;
  for (const secret of secrets) {
    // An edit usually keeps the order, so that all searches together read the text once.
    const at = text.indexOf(secret, from);
    if (at >= 0) from = at;
    else if (!text.includes(secret) && missing.push(secret) > MISSING_MAX) break;
  }
  return missing;
}

function enclosingFolder(folder: string, path: string): string {
  const encloses = isWithin(path, folder) || dirname(folder) === folder;
  return encloses ? folder : enclosingFolder(dirname(folder), path);
}
