/** Splits a model's name into its family and version, to price a model like its predecessor. */
import { parseModelName } from './aliases.js';

/** The first run of numbers, as in `claude-opus-5-5`, `gpt-6-1-sol` and `o4-mini`. */
const VERSION = /(?<=-|^o)\d{1,3}(?:-\d{1,3})*(?=-|$)/;

export interface Release {
  /** The name without its version, such as `claude-opus` or `gpt-sol`. */
  readonly family: string;
  readonly version: readonly number[];
}

function releaseOf(name: string): Release | undefined {
  const { key } = parseModelName(name);
  const [digits] = VERSION.exec(key) ?? [];
  if (digits === undefined) return undefined;
  const words = key.replace(VERSION, '').split('-').filter(Boolean);
  return { family: words.join('-'), version: digits.split('-').map(Number) };
}

/** Positive if `one` is newer. Version 5.19 is newer than 5.5. */
function compare(one: Release, other: Release): number {
  for (let at = 0; at < Math.max(one.version.length, other.version.length); at += 1) {
    const difference = (one.version[at] ?? 0) - (other.version[at] ?? 0);
    if (difference !== 0) return difference;
  }
  return 0;
}

export function isOtherVersion(name: string, otherName: string): boolean {
  const one = releaseOf(name);
  const other = releaseOf(otherName);
  return one !== undefined && one.family === other?.family && compare(one, other) !== 0;
}

/** The first word of a name, such as `claude`, and its version. Undefined without a version. */
export function generationOf(name: string): Release | undefined {
  const release = releaseOf(name);
  return release && { ...release, family: release.family.replace(/-.*/, '') };
}

/** Compares two names for sorting. Names without a version come last. */
export function newestFirst(name: string, otherName: string): number {
  const none = { family: '', version: [] };
  return compare(releaseOf(otherName) ?? none, releaseOf(name) ?? none);
}

export class ModelFamilies {
  private readonly members = new Map<string, (Release & { readonly name: string })[]>();

  constructor(names: Iterable<string>) {
    for (const name of new Set(names)) {
      const release = releaseOf(name);
      if (release === undefined) continue;
      const members = this.members.get(release.family) ?? [];
      members.push({ ...release, name });
      this.members.set(release.family, members);
    }
    for (const members of this.members.values()) members.sort((one, other) => compare(other, one));
  }

  /** The known models of this model's family, newest first. */
  relativesOf(name: string): string[] {
    const members = this.members.get(releaseOf(name)?.family ?? '') ?? [];
    return members.map((member) => member.name);
  }
}
