/**
 * For `halo move-to-postgres`: rewrites `server.env` for PostgreSQL. The lines that no longer apply
 * are commented out, and the new ones are appended.
 */
import { existsSync } from 'node:fs';
import { chmod, mkdtempDisposable, realpath, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { TOKEN_KEY_NAME } from '#actors/agents/options.js';
import { BACKUP_STATUS_FILE } from '#apps/server/backup-status.js';
import { ENVIRONMENT_FILE, reachableUrl } from '#command-line/api/local-server.js';
import { assignmentLine, readAssignments } from '#command-line/files/environment-file.js';
import { readText, replacePrivateFile } from '#command-line/files/private-file.js';
import { environmentName } from '#command-line/options/option-table.js';
import type { Console } from '#command-line/program/console.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { giveToFolderOwner } from '#runtime/files/folder-owner.js';
import { systemRandom } from '#runtime/random.js';
import { isBelow } from '../backup/copy-files.js';
import { readServerOptions, type Setup } from '../backup/setup.js';

interface Database {
  readonly urlFile: string;
  readonly insecureTls: boolean;
}

const DATA_DIR = environmentName('data-dir');
const DIRECT_EDITS_END =
  'The console no longer writes teams, roles and budgets itself. It shows each change for you to ' +
  'apply, or opens a pull request if you set HALO_FORGE_FILE.';
const HEADING = '# Added by `halo move-to-postgres`.';

export class NewSettings {
  /** The lines that the file gains. */
  readonly added: readonly string[];
  readonly archiveDir: string;
  checkpointFile = '';
  private readonly text: string;
  private readonly hasSso: boolean;
  /** The path of each file that the new settings name, by option. */
  private readonly paths: Readonly<Record<string, string>>;

  private constructor(
    private readonly setup: Setup,
    { urlFile, insecureTls }: Database,
    old: string,
    environment: Console['environment'],
  ) {
    const { directory, dataDir, archiveDir, server } = setup;
    this.archiveDir = isBelow(archiveDir, dataDir) ? join(directory, 'data/archive') : archiveDir;
    const tokenKey = join(dataDir, TOKEN_KEY_NAME);
    // A server on files has defaults for these, and one on PostgreSQL has none.
    this.paths = {
      'admin-token-file': server.adminTokenFile,
      'signing-key-file': server.signingKeyFile,
      ...(existsSync(tokenKey) && { 'token-key-file': tokenKey }),
      ...setup.paths,
      'database-url-file': urlFile,
      'audit-archive-dir': this.archiveDir,
    };
    const paths = Object.entries(this.paths).filter(([name, path]) => setup.paths[name] !== path);
    const values: Record<string, string> = {
      ...Object.fromEntries(paths.map(([name, path]) => [name, this.shown(path)])),
      ...(insecureTls && { 'database-insecure-tls': 'true' }),
      ...(server.publicUrl === null && { 'public-url': listenUrl(setup) }),
    };
    const names = Object.keys(values).map(environmentName);
    this.added = Object.values(values).map((value, at) => assignmentLine(names[at] ?? '', value));

    const assignments = readAssignments(old, environment);
    const lines = old.trimEnd().split('\n');
    for (const { line, name } of assignments) {
      if (name === DATA_DIR || names.includes(name)) lines[line - 1] = `# ${lines[line - 1]}`;
    }
    this.text = [...lines, '', HEADING, ...this.added, ''].join('\n');
    const issuer = environmentName('oidc-issuer');
    this.hasSso = !!environment[issuer] || assignments.some(({ name }) => name === issuer);
  }

  /**
   * Computes the new file without writing it. Throws `UsageError` unless `halo up` would accept it.
   */
  static async plan(setup: Setup, database: Database, console: Console): Promise<NewSettings> {
    const { environment } = console;
    if (environment[DATA_DIR]) {
      throw new UsageError(`${DATA_DIR} is set in the environment: move it to ${ENVIRONMENT_FILE}`);
    }
    const old = await readText(join(setup.directory, ENVIRONMENT_FILE));
    const settings = new NewSettings(setup, database, old, environment);
    await using scratch = await mkdtempDisposable(join(tmpdir(), 'halos-move-'));
    const draft = join(scratch.path, ENVIRONMENT_FILE);
    await writeFile(draft, settings.text);
    const server = await readServerOptions(setup.directory, environment, draft);
    settings.checkpointFile = server.checkpointFile;
    return settings;
  }

  async save(): Promise<void> {
    const file = await realpath(join(this.setup.directory, ENVIRONMENT_FILE));
    const { mode } = await stat(file);
    await replacePrivateFile(file, this.text, systemRandom);
    giveToFolderOwner(file);
    await chmod(file, mode);
  }

  /** What the user does next. */
  advice(): string[] {
    const { dataDir, directory } = this.setup;
    const { edits, forge } = this.setup.server.modules;
    const hasTimer = existsSync(join(directory, BACKUP_STATUS_FILE));
    const kept = Object.values(this.paths).filter((path) => path !== dataDir);
    const old = this.shown(dataDir);
    return [
      'Start Halos again, and back up the database.',
      ...(hasTimer ? ['The daily backup does not cover it: disable halos-backup.timer.'] : []),
      kept.some((path) => isBelow(path, dataDir))
        ? `Keep ${old}: ${ENVIRONMENT_FILE} still names files in it.`
        : `After that, you can delete ${old}.`,
      ...(edits.isEnabled && forge.file === null ? [DIRECT_EDITS_END] : []),
      ...(this.hasSso ? [] : ['Sign-in links no longer work: the console needs single sign-on.']),
    ];
  }

  /** Makes a path in the setup relative, so that the setup can be copied to other machines. */
  private shown(path: string): string {
    const { directory } = this.setup;
    return isBelow(path, directory) ? relative(directory, path) : path;
  }
}

/** Returns the listen address as a URL, which has been the issuer of agent tokens so far. */
function listenUrl({ server: { listen } }: Setup): string {
  const host = listen.host.includes(':') ? `[${listen.host}]` : listen.host;
  return reachableUrl(`http://${host}:${listen.port}`);
}
