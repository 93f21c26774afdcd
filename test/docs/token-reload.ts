/** Runs documented commands that add an admin token and sleep until the server has loaded it. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ADMIN_TOKENS_POLL_MS } from '#startup/admin-tokens.js';
import { Child } from '../fixtures/programs/child.js';
import { eventually } from '../fixtures/programs/halo-server.js';

const WITHIN_MS = 60_000;

/** Returns the output. The script's `sleep` lasts until the server accepts its `boss-token`. */
export async function runAcrossReload(
  script: string,
  options: { readonly cwd: string; readonly env: NodeJS.ProcessEnv },
  serverLog: () => string,
): Promise<string> {
  const [sleep = '', seconds = 0] = /&& sleep (\d+)$/m.exec(script) ?? [];
  if (Number(seconds) * 1_000 <= ADMIN_TOKENS_POLL_MS)
    throw new Error('The commands do not wait long enough for the token.');
  const [tokenFile = ''] = /\S+\/boss-token/.exec(script) ?? [];
  const waiting = script.replace(sleep, '&& read -r loaded');
  const shell = new Child('sh', ['-ec', waiting], options);
  const isAccepted = async (): Promise<boolean> => {
    // Earlier requests would count as failed authentication.
    if (!serverLog().includes('Tokens reloaded.')) return false;
    const line = readFileSync(join(options.cwd, tokenFile), 'utf8');
    const headers = { authorization: `Bearer ${line.trim().replace('boss:', '')}` };
    const response = await fetch(`${options.env['HALO_URL']}/api/v1/me`, { headers });
    await response.text();
    return response.ok;
  };
  const resuming = eventually(isAccepted, WITHIN_MS, 'the new token').finally(() =>
    shell.stdin.end('\n'),
  );
  const running = shell.ended().then(({ code, out, err }) => {
    if (code !== 0) throw new Error(`The commands failed: ${err}`);
    return out;
  });
  return (await Promise.all([running, resuming]))[0];
}
