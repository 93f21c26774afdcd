/** `repositories.yaml`: the organizations whose repositories spend reports may name. */
import { array, define, nullable, object } from 'superstruct';
import { reportedName } from '#coding-agents/hooks/remote-name.js';
import type { SettingsFile } from '#policy/files/settings-file.js';

/** Stands for every repository or client that is not recorded by name. */
export const OTHER = 'other';
/** The most organizations, because each call's repository is compared with all of them. */
const ORGANIZATIONS_MAX = 200;

export interface RepositorySettings {
  /** Such as `github.com/acme/`. */
  readonly prefixes: readonly string[];
}

/** Accepts a host, with or without a path, also as a URL. A bare word is probably no host. */
function prefixOf(written: unknown): string | undefined {
  if (typeof written !== 'string' || !/[./:]/.test(written)) return undefined;
  return reportedName(`${written.replace(/(?:\.git|\/\*)$/, '')}/x`)?.slice(0, -1);
}

const organization = define<string>(
  'an organization',
  (one) => prefixOf(one) !== undefined || 'must be a host and path such as github.com/acme',
);
const file = object({ organizations: nullable(array(organization)) });

export const repositoriesFile: SettingsFile<RepositorySettings> = {
  name: 'repositories.yaml',
  absent: { prefixes: [] },
  onlyGrants: true,
  read: (yaml) => {
    const read = yaml.read(file);
    const prefixes = read?.organizations?.flatMap((one) => prefixOf(one) ?? []) ?? [];
    if (prefixes.length <= ORGANIZATIONS_MAX) return read && { prefixes };
    yaml.atPath(['organizations'], `organizations: list at most ${ORGANIZATIONS_MAX}`);
    return undefined;
  },
};

/** Returns the repository's name if its organization is listed, and otherwise `OTHER`. */
export function recordedRepository(given: string, { prefixes }: RepositorySettings): string {
  const name = reportedName(given);
  return name && prefixes.some((prefix) => `${name}/`.startsWith(prefix)) ? name : OTHER;
}
