/**
 * Connects an example to the server that `npm start` runs in this directory. A real gateway never
 * sees an admin token: it is given a URL, and a token from `halo gateway create`.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';

export interface Registration {
  readonly url: string;
  readonly token: string;
  /** For the example's own files. */
  readonly folder: string;
}

/** Creates the gateway only once, because buffered usage must be sent in the same gateway's name. */
export async function register(name: string): Promise<Registration> {
  if (!existsSync('.halos/server.json'))
    throw new Error('Run `npm start` in this directory first.');
  const { url } = JSON.parse(readFileSync('.halos/server.json', 'utf8')) as { url: string };
  const folder = `.halos/${name}`;
  const tokenFile = `${folder}/token`;
  if (!existsSync(tokenFile)) {
    mkdirSync(folder, { recursive: true });
    writeFileSync(tokenFile, await createGateway(url, name), { mode: 0o600 });
  }
  return { url, token: readFileSync(tokenFile, 'utf8'), folder };
}

/** Ends the example, which would otherwise retry a token that can never work again. */
export function exitWithRejectedToken(folder: string): never {
  console.error(
    `The server rejected the token in ${folder}, probably because the gateway was removed. ` +
      'Delete that folder, and start this example again.',
  );
  process.exit(1);
}

async function createGateway(url: string, name: string): Promise<string> {
  const adminToken = /halo_admin_\S+/.exec(readFileSync('.halos/admin-token', 'utf8'))?.[0];
  const response = await fetch(`${url}/api/v1/gateways`, {
    method: 'POST',
    headers: { authorization: `Bearer ${adminToken}`, 'content-type': 'application/json' },
    body: JSON.stringify({ name }),
  });
  if (!response.ok) throw new Error(`Cannot create a gateway: ${await response.text()}`);
  return ((await response.json()) as { token: string }).token;
}
