/** Names a directory's repository by its remote. Reads Git's files, and starts no program. */
import { join } from 'node:path';
import { remoteName } from '#coding-agents/hooks/remote-name.js';
import { containsHome } from '#coding-agents/settings/dotfiles.js';
import { mainGitDirectory, repositoryOf, textOf } from './project.js';

/** The largest Git configuration that is read. It grows by about 100 bytes per tracked branch. */
const CONFIG_BYTES_MAX = 1024 * 1024;
const SECTION = /^\s*\[([^\]]*)\](.*)/;
const REMOTE = /^remote(?:\s+"(.*)"|\.(.+))$/i;
const URL_SETTING = /^\s*url\s*=\s*(?:"([^"]*)"|([^\s#;]+))/i;

/**
 * Returns a name such as `github.com/acme/shop`, from `origin` or else the first remote. It never
 * has a user, password, port or query. Undefined outside a repository, for a local remote, and for
 * a repository of dotfiles that contains `home`.
 */
export function repositoryName(directory: string, home: string): string | undefined {
  const root = repositoryOf(directory);
  if (root === undefined || containsHome(root, home)) return undefined;
  const urls = remoteUrls(textOf(join(mainGitDirectory(root), 'config'), CONFIG_BYTES_MAX) ?? '');
  const [first] = urls.values();
  const url = urls.get('origin') ?? first;
  return url === undefined ? undefined : remoteName(url);
}

/** The first URL of each remote, which is the one that Git fetches from. */
function remoteUrls(config: string): Map<string, string> {
  const urls = new Map<string, string>();
  let remote: string | undefined;
  for (const line of config.split(/\r?\n/)) {
    const [, section, setting = line] = SECTION.exec(line) ?? [];
    if (section !== undefined) {
      const [, quoted, dotted] = REMOTE.exec(section) ?? [];
      remote = quoted ?? dotted;
    }
    if (remote === undefined || urls.has(remote)) continue;
    const [, quoted, plain] = URL_SETTING.exec(setting) ?? [];
    const url = quoted ?? plain;
    if (url !== undefined) urls.set(remote, url);
  }
  return urls;
}
