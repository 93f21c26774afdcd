/** The server on an emulated arm64 CPU. `npm run test:long -- arm64` installs what it needs. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { requireInstalled, requirePrograms } from '../fixtures/installed.js';
import { containing, matches } from '../fixtures/match.js';
import { HaloServer, newInstallation } from '../fixtures/programs/halo-server.js';

const NODE = process.env['ARM64_NODE_PROGRAM'] ?? '';
/** Debian's libraries for arm64. */
const LIBRARIES = '/usr/aarch64-linux-gnu';
/** A registry mirror may lack the binary for arm64. The test's name says which front end it ran. */
const FRONT = existsSync('node_modules/@uwsjs/linux-arm64-26') ? 'native' : 'portable';
/** An emulated start can take minutes on a busy machine. */
const READY_WITHIN_MS = 600_000;

t.test(`on arm64, the ${FRONT} front end serves a request`, async (t) => {
  if (!requirePrograms(t, 'qemu-aarch64') || !requireInstalled(t, 'Node for arm64', NODE !== ''))
    return;
  const installation = newInstallation();
  const storage = ['--data-dir', join(installation.directory, 'data')];
  const options = ['--front-threads', '1'];
  // The shell takes this machine's Node as $0, which drops it. The default CPU has pointer
  // authentication, which is slow to emulate.
  const launcher = ['sh', '-c', 'exec qemu-aarch64 -cpu cortex-a72 "$ARM64_NODE_PROGRAM" "$@"'];
  const server = HaloServer.spawn(
    installation,
    storage,
    options,
    undefined,
    { QEMU_LD_PREFIX: LIBRARIES },
    launcher,
  );
  t.teardown(() => server.stop('SIGKILL'));
  await server.ready(READY_WITHIN_MS);
  matches(t, server.output, containing(`"front":"${FRONT}"`));
  t.equal((await server.call('GET', '/healthz')).status, 200);
});
