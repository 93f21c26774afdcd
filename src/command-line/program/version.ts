/** The versions of this binary and its dependencies, read from its installed package. */
import { readFileSync } from 'node:fs';
import { fromJson } from '#runtime/json.js';
import { programFile } from '#runtime/program-file.js';

interface Manifest {
  readonly version: string;
  readonly dependencies: Readonly<Record<string, string>>;
  /** Includes the libraries that the build bundles. */
  readonly devDependencies: Readonly<Record<string, string>>;
}

export function packageVersion(): string {
  return manifest().version;
}

/** Returns a dependency's declared version, which is the installed one because all are pinned. */
export function dependencyVersion(name: string): string | undefined {
  const { dependencies, devDependencies } = manifest();
  return dependencies[name] ?? devDependencies[name];
}

function manifest(): Manifest {
  return fromJson(readFileSync(programFile('../../package.json'), 'utf8')) as Manifest;
}
