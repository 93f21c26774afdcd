/**
 * The test of the providers' credentials at the end of `halo init`, which is that of
 * `halo-gateway check --connect`. Nothing is sent unless a user at a terminal agrees.
 */
import { join } from 'node:path';
import { DEFAULT_SETUP_DIR, GATEWAY_FILE } from '#command-line/api/local-server.js';
import { type Console, printable } from '#command-line/program/console.js';
import { shellWord } from '#command-line/program/shell-word.js';
import { systemClock } from '#runtime/time/clock.js';
import { keyPath, type Provider } from './files.js';

const QUESTION = 'Test the credentials now, with a free request to each provider?';

/**
 * Offers the test for a setup that has been written. Returns the steps that remain before
 * `halo up`: none if every provider has accepted its credentials.
 */
export async function keySteps(
  directory: string,
  providers: readonly Provider[],
  console: Console,
): Promise<string[]> {
  const configFile = join(directory, GATEWAY_FILE);
  const keyFile = ({ name }: Provider): string => join(directory, keyPath(name));
  const option = directory === DEFAULT_SETUP_DIR ? '' : ` --config-file ${shellWord(configFile)}`;
  const check = `halo-gateway check --connect${option}`;
  const keyless = providers.filter(({ key }) => key === '');
  if (keyless.length > 0 || !(await console.confirm?.(QUESTION))) {
    return [...keyless.map((one) => `Put your API key into ${keyFile(one)}`), check];
  }
  const results = await testProviders(configFile, option, console);
  if (providers.every(({ name }) => results.get(name) === 'ok')) return [];
  const corrections = providers
    .filter(({ name }) => results.get(name) === 'failed')
    .map((one) =>
      one.cloud === undefined
        ? `Correct the key in ${keyFile(one)}, or the url in ${configFile}`
        : `Correct the cloud’s credentials, or the settings of ${one.name} in ${configFile}`,
    );
  return [...corrections, check];
}

/** Prints the findings, and returns each provider's result. Never rejects: the setup exists. */
async function testProviders(
  configFile: string,
  configOption: string,
  console: Console,
): Promise<Map<string, string>> {
  const { readGatewayConfig } = await import('#apps/gateway/config/config.js');
  const { checkConnections, findingsText } = await import(
    '#apps/gateway/clouds/connection-check.js'
  );
  try {
    const findings = await checkConnections(await readGatewayConfig(configFile), systemClock);
    // A finding can suggest a further check, which must name the same file.
    console.out(
      `${findingsText(findings).replaceAll('--call`', () => `--call${configOption}\``)}\n`,
    );
    return new Map(findings.map(({ name, result }) => [name, result]));
  } catch (error) {
    console.err(`warning: nothing was tested: ${printable((error as Error).message)}\n`);
    return new Map();
  }
}
