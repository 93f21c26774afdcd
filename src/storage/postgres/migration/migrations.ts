/** This release's migration files: `migrations/NNNN_name.sql`, numbered 1..n without gaps. */
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { programFile } from '#runtime/program-file.js';
import { DatabaseError } from '../database-error.js';

/** A file in `migrations/`. It is never edited after its release. */
export interface Migration {
  readonly version: number;
  readonly name: string;
  /** A release whose newest migration is older than this cannot run on the resulting schema. */
  readonly minBinary: number;
  readonly sql: string;
}

const FOLDER = fileURLToPath(programFile('../../migrations/'));

const FILE_NAME = /^(\d{4})_([a-z0-9_]+)\.sql$/;
const HEADER = /^-- min-binary-schema: (\d+)$/;

export function readMigrations(folder: string = FOLDER): readonly Migration[] {
  const names = readdirSync(folder).sort();
  const migrations = names.map((name, index) => {
    const text = readFileSync(`${folder}/${name}`, 'utf8');
    return parseMigration(name, index + 1, text);
  });
  if (migrations.length === 0) throw invalid('There are no migration files.');
  return migrations;
}

function parseMigration(fileName: string, version: number, sql: string): Migration {
  const [, digits, name] = FILE_NAME.exec(fileName) ?? [];
  if (digits === undefined || name === undefined) {
    throw invalid(`${fileName} is not named like 0001_what_it_does.sql.`);
  }
  if (Number(digits) !== version) {
    throw invalid(`Found ${fileName} where migration ${version} was expected.`);
  }
  const [, header] = HEADER.exec(sql.split('\n', 1)[0] ?? '') ?? [];
  const minBinary = Number(header ?? 0);
  if (minBinary < 1 || minBinary > version) {
    throw invalid(`${fileName} must begin with "-- min-binary-schema: N", N from 1 to ${version}.`);
  }
  return { version, name, minBinary, sql };
}

function invalid(message: string): DatabaseError {
  return new DatabaseError('migration_invalid', message);
}
