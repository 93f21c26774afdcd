/**
 * For `halo init --check`: finds values in a setup's systemd units and Compose file that are known
 * to fail, and folders that belong to another account.
 */

import { spawnSync } from 'node:child_process';
import { existsSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { shellWord } from '#command-line/program/shell-word.js';
import { oldNodeMessage, SUPPORTED_NODE } from '#runtime/node-version.js';
import { type ExistingSetup, valueAt } from './existing-setup.js';
import type { Installation } from './installation.js';
import type { Step } from './steps.js';

const COMPOSE_FILE = 'compose.yaml';
const ONE_ACCOUNT = 'The units and the container must run as the owner of the data.';
/** A path in a unit, which is quoted if it has a space. */
const UNIT_WORD = /-?"[^"]*"|\S+/g;
const NODE_PATH = /^\/(.*\/)?node(js)?[-\d]*$/;
/** Node prints its version in a few milliseconds, unless the disk is slow. */
const NODE_START_MS_MAX = 10_000;

/** Yields the faults. `names` are the files that `halo init` would write for the setup. */
export function* serviceFaults(
  setup: ExistingSetup,
  names: readonly string[],
  installation: Installation,
): Generator<Step> {
  if (!names.includes(COMPOSE_FILE)) return;
  for (const file of names.filter((name) => name.endsWith('.service'))) {
    yield* unitFaults(file, setup, installation);
  }
  yield* composeFaults(setup.yaml(COMPOSE_FILE), installation);
  yield* ownerFaults(setup, installation);
}

function* unitFaults(file: string, setup: ExistingSetup, { user, owner, program }: Installation) {
  const text = setup.text(file) ?? '';
  const isEdited =
    setup.variables.get('HALO_POLICY_EDITS') === 'true' &&
    setup.variables.get('HALO_POLICY_DIR') === 'policy';
  const valuesOf = (key: string): string[] =>
    [...text.matchAll(new RegExp(`^ *${key}=(.*)`, 'gm'))].map(([, value = '']) => value.trim());
  const writable = valuesOf('ReadWritePaths').flatMap((value) => value.match(UNIT_WORD) ?? []);
  if (writable.some((path) => /^"?\/.*\/data"?$/.test(path))) {
    const reason = 'Without a - before it, a missing data/ fails with 226/NAMESPACE.';
    yield { file, what: 'outdated ReadWritePaths', reason };
  }
  if (
    isEdited &&
    file.endsWith('/halos.service') &&
    writable.length > 0 &&
    !writable.some((path) => /\/policy"?$/.test(path))
  ) {
    yield {
      file,
      what: 'outdated ReadWritePaths',
      reason: 'Without policy/, the console cannot edit it.',
    };
  }
  if (valuesOf('ExecStartPre').some((value) => /^\+\S*install -d -o /.test(value))) {
    const reason = 'It changes the owner of data/, which can lock out a running Halos.';
    yield { file, what: 'outdated ExecStartPre', reason };
  }
  for (const node of new Set(valuesOf('ExecStart').map(programOf))) {
    const version = nodeVersionOf(node, resolve(setup.directory, file));
    if (version === undefined || oldNodeMessage(version) === undefined) continue;
    const reason =
      `It runs Node.js ${version}, and this release needs ${SUPPORTED_NODE}.\n` +
      `Upgrade ${node}. Or replace it with ${program[0]}, and the path after it with that of\n` +
      'the package that this Node.js installs. Then copy the unit to /etc/systemd/system again,\n' +
      'and run `systemctl daemon-reload`.';
    yield { file, what: 'outdated Node.js in ExecStart', reason };
  }
  if (![user, uidIn(owner)].includes(valuesOf('User').at(-1) ?? user)) {
    yield { file, what: 'outdated User', reason: `${ONE_ACCOUNT}\nSet it to ${user}.` };
  }
}

/** Returns the first word of a unit's command, without its quotes and escapes. */
function programOf(command: string): string {
  const [word = ''] = command.match(UNIT_WORD) ?? [];
  return word.replace(/^"|"$/g, '').replace(/([%$])\1/g, '$1');
}

/**
 * Runs the Node that a unit names, and returns its version. Undefined for any other program, and
 * for one that does not run on this machine. Root runs it as the account that can change the unit
 * or else the program, because that account must not gain root's rights through the check.
 */
function nodeVersionOf(node: string, unit: string): string | undefined {
  if (!NODE_PATH.test(node) || !existsSync(node)) return undefined;
  const owner = [unit, node].map((path) => statSync(path)).find(({ uid }) => uid !== 0);
  const account = process.getuid?.() === 0 && owner ? { uid: owner.uid, gid: owner.gid } : {};
  const options = { ...account, env: {}, cwd: '/', timeout: NODE_START_MS_MAX };
  const { stdout } = spawnSync(node, ['--version'], { ...options, encoding: 'utf8' });
  return /^v(\d+\.\d+\.\d+)/.exec(stdout ?? '')?.[1];
}

function* composeFaults(compose: unknown, { owner }: Installation) {
  const file = COMPOSE_FILE;
  const mounts = [valueAt(compose, 'services.caddy.volumes')].flat();
  const sources = mounts.map((mount) => String(valueAt(mount, 'source') ?? mount));
  if (sources.some((source) => /Caddyfile(:|$)/.test(source))) {
    const reason =
      'Caddy misses most edits to a Caddyfile that is mounted alone.\n' +
      'Mount the directory, but only together with cap_drop.';
    yield { file, what: 'outdated services.caddy.volumes', reason };
  }
  const uid = uidIn(String(valueAt(compose, 'services.halos.user')));
  if (/^\d+$/.test(uid) && uid !== uidIn(owner)) {
    yield {
      file,
      what: 'outdated services.halos.user',
      reason: `${ONE_ACCOUNT}\nSet it to "${owner}".`,
    };
  }
}

function* ownerFaults(setup: ExistingSetup, { user, owner, directory }: Installation) {
  // Root has not yet given a new setup to the service's account.
  if (setup.ownerOf('secrets') === 0) return;
  for (const file of ['secrets/', 'data/']) {
    const uid = setup.ownerOf(file);
    if (uid === undefined || String(uid) === uidIn(owner)) continue;
    const reason =
      `It belongs to user ID ${uid}, not to the account ${user}.\n` +
      `Create that with ID ${uidIn(owner)} if it is missing, stop Halos, and run:\n` +
      `chown -R ${owner} ${shellWord(`${directory}/`)}`;
    yield { file, what: 'outdated owner', reason };
  }
}

function uidIn(owner: string): string {
  return owner.split(':')[0] ?? '';
}
