/**
 * Runs `halo-server migrate`. Depending on its options, it applies, plans or checks the database's
 * migrations, or starts a new epoch. The epoch identifies the storage's history, and must change
 * after a restore.
 */
import { readDatabaseUrl } from '#command-line/files/private-file.js';
import type { Console } from '#command-line/program/console.js';
import { EXIT_DONE, exitCodeOf } from '#command-line/program/exit-codes.js';
import { CodedError } from '#runtime/failure.js';
import { systemRandom } from '#runtime/random.js';
import { replaceEpoch } from '#storage/postgres/journal/replace-epoch.js';
import { check, type MigrationPlan, migrate, plan } from '#storage/postgres/migration/migrate.js';
import { StoreError } from '#storage/store-error.js';
import type { DatabaseAction, MigrateOptions } from './options.js';

/** `value` is for `--json`, and `text` for human-readable output. */
interface ActionResult {
  readonly value: object;
  readonly text: string;
}

type Access = Parameters<typeof migrate>[0];

export async function runMigrate(options: MigrateOptions, console: Console): Promise<number> {
  try {
    const onWaiting = (message: string) => console.err(`halo-server: ${message}\n`);
    const { action, urlFile, insecureTls } = options;
    const url = await readDatabaseUrl(urlFile);
    const { value, text } = await ACTIONS[action]({ url, insecureTls, onWaiting });
    console.out(options.json ? `${JSON.stringify({ ok: true, ...value })}\n` : text);
    return EXIT_DONE;
  } catch (error) {
    if (!(error instanceof CodedError)) throw error;
    const { code, message } = error;
    if (options.json) console.out(`${JSON.stringify({ ok: false, code, message })}\n`);
    else console.err(`halo-server: ${message} (${code})\n`);
    return exitCodeOf(error);
  }
}

const ACTIONS: Readonly<Record<DatabaseAction, (access: Access) => Promise<ActionResult>>> = {
  migrate: async (access) => {
    const done = await migrate(access);
    const text =
      done.applied.length === 0
        ? `Nothing to do: the database is at schema version ${done.to}.\n`
        : `Migrated from schema version ${done.from} to ${done.to}:\n${listed(done.applied)}`;
    return { value: done, text };
  },
  plan: async (access) => {
    const planned = await plan(access);
    return { value: planned, text: planText(planned) };
  },
  check: async (access) => {
    const checked = await check(access);
    if (checked.readOnly !== undefined) {
      const message = `The database is not writable: ${checked.readOnly}.`;
      throw new StoreError('store_unavailable', message);
    }
    const at = `schema version ${checked.version}`;
    const text = `The database is at ${at} and is compatible with this version.\n`;
    return { value: checked, text: text + checked.hazards.map(hazardText).join('') };
  },
  'new-epoch': async (access) => {
    const done = await replaceEpoch(access, systemRandom);
    const text = `The storage epoch is now ${done.to} (previously ${done.from}).\n`;
    return { value: done, text };
  },
};

function hazardText(setting: string): string {
  return `Warning: ${setting} is off, so a crash of the database host can lose data.\n`;
}

function planText(planned: MigrationPlan): string {
  const { version, target, pending } = planned;
  if (pending.length > 0) {
    return `The database is at schema version ${version}. To apply:\n${listed(pending)}`;
  }
  const newer =
    version > target ? ` That is newer than this release’s schema version, ${target}.` : '';
  return `Nothing to do: the database is at schema version ${version}.${newer}\n`;
}

function listed(migrations: MigrationPlan['pending']): string {
  return migrations
    .map(({ version, name }) => `  ${String(version).padStart(4, '0')} ${name}\n`)
    .join('');
}
