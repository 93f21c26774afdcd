/** The banner that `halo-server serve --dev` prints once it is ready. */
import { resolve } from 'node:path';

export interface BannerFacts {
  readonly version: string;
  /** The server's own address, such as `http://127.0.0.1:8080`. */
  readonly url: string;
  readonly metricsUrl: string;
  readonly dataDir: string;
  readonly adminTokenFile: string;
}

const CLI_DEFAULT_URL = 'http://127.0.0.1:8080';
const CLI_DEFAULT_TOKEN_FILE = '.halos/admin-token';

/**
 * The commands can be pasted as they are, so they contain no comments: not every shell accepts
 * those at its prompt.
 */
export function bannerText(facts: BannerFacts, environment = process.env): string {
  const adminTokenFile = resolve(facts.adminTokenFile);
  // Where npm did not start the server, `npx halo` could download an unrelated package.
  const halo = environment['npm_command'] === undefined ? 'halo' : 'npx halo';
  const usesDefaults =
    facts.url === CLI_DEFAULT_URL && adminTokenFile === resolve(CLI_DEFAULT_TOKEN_FILE);
  const settings = `export HALO_URL=${quoted(facts.url)} HALO_TOKEN_FILE=${quoted(adminTokenFile)}`;
  const commands = [
    ...(usesDefaults ? [] : [settings]),
    `${halo} kill agent runaway --reason 'spends too much'`,
    `${halo} kill list`,
    `${halo} lift agent runaway`,
    `${halo} audit tail`,
  ];
  return `
Halos ${facts.version} is ready.

  address:      ${facts.url}
  data:         ${resolve(facts.dataDir)}
  admin token:  ${adminTokenFile}
  metrics:      ${facts.metricsUrl}

Try the kill switch from another terminal in this directory:

${commands.map((command) => `    ${command}`).join('\n')}

API specification: ${facts.url}/openapi.json. Stop with Ctrl-C.
`;
}

function quoted(text: string): string {
  return /^[A-Za-z0-9_.:/-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
