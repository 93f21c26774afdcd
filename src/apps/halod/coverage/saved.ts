/**
 * Small JSON files in which the coverage checks cache results between runs. A file that is lost or
 * damaged only causes some work to be repeated.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseObject } from '#runtime/json.js';
import { attempt } from '../attempt.js';
import { textOf } from '../hook/project.js';
import type { StateDirectory } from '../state.js';
import { COVERAGE_FOLDER } from './hook-runs.js';

export function readSaved<Value>(state: StateDirectory, name: string): Value | undefined {
  const text = textOf(join(state.path, COVERAGE_FOLDER, `${name}.json`));
  return parseObject(text ?? '') as Value | undefined;
}

/** Saves the value and returns it. A failure to write is ignored. */
export function save<Value>(state: StateDirectory, name: string, value: Value): Value {
  const folder = join(state.path, COVERAGE_FOLDER);
  attempt(() => {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    writeFileSync(join(folder, `${name}.json`), JSON.stringify(value), { mode: 0o600 });
  });
  return value;
}
