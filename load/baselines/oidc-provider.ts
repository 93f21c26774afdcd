/** Baseline: `oidc-provider` issuing ES256 access tokens. It verifies no JWT and stores nothing. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { openIdProvider } from '#test/fixtures/agents/open-id-provider.js';
import { announceReady, baselineOptions } from './baseline-process.js';

const options = baselineOptions([]);
const server = createServer(await openIdProvider('http://127.0.0.1'));
process.once('SIGTERM', () => process.exit(0));
server.listen(0, '127.0.0.1', () => {
  announceReady(
    options['ready-file'],
    `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
  );
});
