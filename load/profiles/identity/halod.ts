/** The resident memory of an idle `halod` that reports over HTTPS, compared with an empty Node. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import { createServer } from 'node:tls';
import { fileURLToPath } from 'node:url';
import { selfSigned } from '#test/fixtures/http/certificate.js';
import { HaloServer, newInstallation, pause } from '#test/fixtures/programs/halo-server.js';
import { endChild, exitOf, spawnTracked } from '../../harness/child-processes.js';
import type { LoadOptions } from '../../harness/options.js';
import { usageOf } from '../../harness/process-usage.js';
import type { RunContext } from '../../harness/run-context.js';
import { type LoadReport, reportOf, verdict } from '../../report/report.js';

const PROGRAM = fileURLToPath(new URL('../../../src/cli/halod.js', import.meta.url));
const OF_EMPTY_MAX = 1.5;
const EMPTY = "setInterval(() => {}, 1e6); console.error('ready')";

export async function runHalodIdle(options: LoadOptions, context: RunContext): Promise<LoadReport> {
  const { directory } = context;
  const server = await HaloServer.start(newInstallation(), ['--data-dir', join(directory, 'data')]);
  context.onEnd(async () => void (await server.stop()));
  const caFile = join(directory, 'ca.pem');
  const tokenFile = join(directory, 'token');
  const url = await terminateTls(server, caFile, context);
  const { token } = (await server.admin('POST', '/api/v1/enrollment-tokens', { user: 'ann' })).json;
  writeFileSync(tokenFile, token);
  // Unlike --ca-file, this also loads the public roots, as a daemon with a public server does.
  const env = { HOME: directory, NODE_EXTRA_CA_CERTS: caFile };
  const enroll = [PROGRAM, 'enroll', '--url', url, '--token-file', tokenFile];
  const exitCode = await exitOf(spawnTracked(process.execPath, enroll, { env, stdio: 'ignore' }));
  if (exitCode !== 0) throw new Error(`halod enroll exited with code ${exitCode}.`);

  const start = async (args: string[], environment: object, expected: string): Promise<number> => {
    const child = spawnTracked(process.execPath, args, { env: { ...environment } });
    context.onEnd(async () => void (await endChild(child, 5_000)));
    if (!child.stderr || !child.pid) throw new Error('Cannot start Node.');
    const [line] = await once(child.stderr, 'data');
    if (!String(line).includes(expected)) throw new Error(String(line));
    return child.pid;
  };
  const daemon = await start([PROGRAM, 'run'], env, 'reported');
  const empty = await start(['-e', EMPTY], {}, 'ready');
  context.progress(`idling for ${options.durationSeconds} s`);
  await pause(options.durationSeconds * 1000);
  const daemonMb = usageOf(daemon).rssBytes / 1e6;
  const emptyMb = usageOf(empty).rssBytes / 1e6;
  const ofEmpty = daemonMb / emptyMb;
  return reportOf(options, context, undefined, {
    facts: { daemonMb, emptyMb, ofEmpty },
    verdicts: [verdict('memory / empty Node', ofEmpty, ['at most', OF_EMPTY_MAX, ' times'])],
  });
}

/** Returns an HTTPS URL for the server, and writes its certificate to `caFile`. */
async function terminateTls(
  server: HaloServer,
  caFile: string,
  context: RunContext,
): Promise<string> {
  const { certificate, key } = selfSigned('127.0.0.1');
  writeFileSync(caFile, certificate);
  const listener = createServer({ cert: certificate, key }, (client) => {
    const upstream = connect(Number(new URL(server.url).port), '127.0.0.1');
    client.on('error', () => upstream.destroy());
    upstream.on('error', () => client.destroy());
    client.pipe(upstream).pipe(client);
  }).listen(0, '127.0.0.1');
  await once(listener, 'listening');
  context.onEnd(async () => void listener.close());
  return `https://127.0.0.1:${(listener.address() as AddressInfo).port}`;
}
