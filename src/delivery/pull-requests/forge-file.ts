/** `--forge-file`: the repository that holds the policy directory. It is read at startup. */

import { dirname, resolve } from 'node:path';
import { defaulted, object, optional } from 'superstruct';
import { loadConfigFile, startupErrors } from '#command-line/files/config-file.js';
import { readText, whyUnreadable } from '#command-line/files/private-file.js';
import { isLoopback } from '#command-line/options/option-values.js';
import { CodedError } from '#runtime/failure.js';
import { onlySecret } from '#runtime/text/secret-lines.js';
import type { YamlReader } from '#runtime/yaml/yaml-reader.js';
import { flag, name, text, word } from '#runtime/yaml/yaml-values.js';
import type { ForgeSettings } from '../forge/forge.js';
import { isWebhookAddress } from '../webhook-address.js';

const GITHUB_API = 'https://api.github.com';

const file = object({
  type: word('github', 'gitea', 'forgejo'),
  url: optional(text(4_096)),
  repository: name,
  base: defaulted(name, 'main'),
  directory: defaulted(text(4_096), '.'),
  tokenFile: text(4_096),
  /** Allows plain HTTP to a host other than this one. */
  allowPrivate: defaulted(flag, false),
});

/** Reads the file and checks its token. Throws `forge_invalid`, which never repeats a value. */
export async function readForgeFile(path: string): Promise<ForgeSettings> {
  const invalid = (why: string): CodedError =>
    new CodedError('forge_invalid', `The forge file ${path} is invalid: ${why}.`);
  const settings = await loadConfigFile(path, {
    parse: (yaml) => parse(yaml, dirname(path)),
    errors: startupErrors((_, why) => invalid(why)),
  });
  await readForgeToken(settings.tokenFile).catch((error: Error) => {
    throw invalid(error.message);
  });
  return settings;
}

function parse(yaml: YamlReader, folder: string): ForgeSettings | undefined {
  const written = yaml.read(file);
  if (written === undefined) return undefined;
  const type = written.type === 'github' ? 'github' : 'gitea';
  const url = (written.url ?? (type === 'github' ? GITHUB_API : '')).replace(/\/+$/, '');
  const isLocal = URL.canParse(url) && isLoopback(new URL(url).hostname.replace(/^\[|\]$/g, ''));
  if (!isWebhookAddress(url, written.allowPrivate || isLocal) || url.includes('?')) {
    yaml.atPath(
      ['url'],
      'url must be an https URL without a user, password or query; plain http needs ' +
        'allowPrivate: true',
    );
  }
  const repository = written.repository.replace(/\.git$/, '');
  if (!/^\w[\w.-]*\/(?!\.\.?$)[\w.-]+$/.test(repository))
    yaml.atPath(['repository'], 'repository must be owner/name');
  const folders = written.directory.split('/').filter((one) => one !== '' && one !== '.');
  if (folders.includes('..')) yaml.atPath(['directory'], 'directory must be inside the repository');
  const apiUrl =
    type === 'gitea'
      ? `${url.replace(/\/api\/v1$/, '')}/api/v1`
      : url === 'https://github.com'
        ? GITHUB_API
        : url;
  const tokenFile = resolve(folder, written.tokenFile);
  return { type, apiUrl, repository, base: written.base, directory: folders.join('/'), tokenFile };
}

/** Reads the token. Throws `CodedError` `forge_token_invalid`, which never repeats the content. */
export async function readForgeToken(path: string): Promise<string> {
  const token = await readText(path)
    .then(onlySecret)
    .catch((error: unknown) => {
      throw new CodedError(
        'forge_token_invalid',
        `the token file cannot be read (${whyUnreadable(error)})`,
      );
    });
  if (/^[\x21-\x7e]+$/.test(token)) return token;
  throw new CodedError(
    'forge_token_invalid',
    'the token file must contain one token and nothing else',
  );
}
