/** The banner that `halo-server serve --dev` prints once it is ready. */
import { resolve } from 'node:path';
import { DEV_TOKEN_FILE } from '#command-line/api/local-server.js';
import { pathCommands } from '#command-line/program/checkout-path.js';
import { shellWord } from '#command-line/program/shell-word.js';

export interface BannerFacts {
  readonly version: string;
  /** The server's own address, such as `http://127.0.0.1:8080`. */
  readonly url: string;
  readonly metricsUrl: string;
  readonly dataDir: string;
  readonly adminTokenFile: string;
}

const CLI_DEFAULT_URL = 'http://127.0.0.1:8080';

/**
 * Returns the banner. The commands can be pasted as they are, so they contain no comments: not
 * every shell accepts those at its prompt.
 */
export function bannerText(facts: BannerFacts, environment = process.env): string {
  const adminTokenFile = resolve(facts.adminTokenFile);
  const usesDefaults = facts.url === CLI_DEFAULT_URL && adminTokenFile === resolve(DEV_TOKEN_FILE);
  const [url, tokenFile] = [facts.url, adminTokenFile].map(shellWord);
  const settings = `export HALO_URL=${url} HALO_TOKEN_FILE=${tokenFile}`;
  const commands = [
    // After `npm start`, the user may not have set up the PATH.
    ...(environment['npm_command'] === undefined ? [] : pathCommands()),
    ...(usesDefaults ? [] : [settings]),
    `halo kill agent runaway --reason 'spends too much'`,
    `halo kill list`,
    `halo lift agent runaway`,
    `halo audit tail`,
  ];
  return `
Halos ${facts.version} is ready.

  address:      ${facts.url}
  console:      ${facts.url}/console (sign in with the admin token)
  data:         ${resolve(facts.dataDir)}
  admin token:  ${adminTokenFile}
  metrics:      ${facts.metricsUrl}

Try the kill switch from another terminal in this directory:

${commands.map((command) => `    ${command}`).join('\n')}

API specification: ${facts.url}/openapi.json. Stop with Ctrl-C.
`;
}
