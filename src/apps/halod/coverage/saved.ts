/** What a survey keeps for the next one. A file that is lost or damaged only repeats some work. */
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

/** Returns the value. */
export function save<Value>(state: StateDirectory, name: string, value: Value): Value {
  const folder = join(state.path, COVERAGE_FOLDER);
  attempt(() => {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    writeFileSync(join(folder, `${name}.json`), JSON.stringify(value), { mode: 0o600 });
  });
  return value;
}
