/** The systemd units, as far as systemd can validate them without running them. */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t, { type Test } from 'tap';
import { GATEWAY_OPTIONS } from '#apps/gateway/options.js';
import { EXIT_REVOKED } from '#apps/halod/commands.js';
import { SERVE_OPTIONS } from '#apps/server/options.js';
import { SHADOW_OPTIONS } from '#apps/shadow/options.js';
import { EXIT_USAGE } from '#command-line/program/exit-codes.js';
import { reportMissing } from '../fixtures/installed.js';
import { runSync, succeeds } from '../fixtures/programs/child.js';
import { unitValues } from './fixtures/units.js';

const SHIPPED = fileURLToPath(new URL('../../../deploy/systemd/', import.meta.url));
const UNIT = 'halo-server.service';
const GATEWAY_UNIT = 'halo-gateway.service';
const SHADOW_UNIT = 'halo-shadow.service';
const DAEMON_UNIT = 'halod@.service';
/** On systemd's scale from 0 (safe) to 10. An unhardened network service scores 9.6. */
const EXPOSURE_MAX = 2;

function shipped(name: string): string {
  return readFileSync(join(SHIPPED, name), 'utf8');
}

/** The drop-ins shown in docs/operations/server-alone.md, by file name. */
function documentedDropIns(): Record<string, string> {
  const page = readFileSync(
    new URL('../../../docs/operations/server-alone.md', import.meta.url),
    'utf8',
  );
  const blocks = [...page.matchAll(/```ini\n([\s\S]*?)```/g)];
  return Object.fromEntries(blocks.map(([, text = ''], at) => [`${at}.conf`, text]));
}

/** Writes the unit file as installed in /etc/systemd/system, with this machine's Node. */
function installUnit(t: Test, dropIns: Readonly<Record<string, string>> = {}, name = UNIT): string {
  const folder = mkdtempSync(join(tmpdir(), 'halo-systemd-'));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  cpSync(join(SHIPPED, name), join(folder, name));
  mkdirSync(join(folder, `${name}.d`));
  const files = [name, ...Object.keys(dropIns).map((dropIn) => `${name}.d/${dropIn}`)];
  for (const [dropIn, text] of Object.entries(dropIns)) {
    writeFileSync(join(folder, `${name}.d`, dropIn), text);
  }
  for (const file of files) {
    const text = readFileSync(join(folder, file), 'utf8');
    writeFileSync(join(folder, file), text.replaceAll('/usr/bin/node', process.execPath));
  }
  return join(folder, name);
}

function analyze(...args: string[]): { code: number | null; said: string } {
  const { code, out, err } = runSync('systemd-analyze', args);
  return { code, said: `${out}${err}` };
}

const hasSystemd = succeeds('systemd-analyze', ['--version']);
if (!hasSystemd) reportMissing(t, 'systemd');

t.test('systemd accepts the units, with and without PostgreSQL', async (t) => {
  if (!hasSystemd) return;
  const dropIn = { 'postgres.conf': shipped('postgres.conf') };
  const units = [installUnit(t), installUnit(t, dropIn), installUnit(t, {}, SHADOW_UNIT)];
  units.push(installUnit(t, {}, DAEMON_UNIT).replace('@', '@ann'));
  for (const unit of [
    ...units,
    installUnit(t, {}, GATEWAY_UNIT),
    installUnit(t, documentedDropIns()),
    installUnit(t, { 'setup.conf': shipped('setup-server.conf') }),
    installUnit(t, { 'setup.conf': shipped('setup-gateway.conf') }, GATEWAY_UNIT),
  ]) {
    t.strictSame(analyze('verify', unit), { code: 0, said: '' });
    const report = analyze('security', '--offline=true', unit).said;
    const exposure = Number(/exposure level for \S+: ([\d.]+)/.exec(report)?.[1]);
    t.ok(exposure <= EXPOSURE_MAX, `exposure ${exposure}`);
  }
  const wrong = installUnit(t, { 'postgres.conf': '[Service]\nLoadCredentials=a:/b\n' });
  t.match(analyze('verify', wrong).said, /Unknown key/, 'an unknown key is reported');
});

t.test('the device daemon runs as its user, and stays stopped once revoked', async (t) => {
  const unit = shipped(DAEMON_UNIT);
  t.strictSame(unitValues(unit, 'User'), ['%i']);
  t.strictSame(unitValues(unit, 'RestartPreventExitStatus'), [`${EXIT_USAGE} ${EXIT_REVOKED}`]);
});

t.test('the service has time to shut down, and is not restarted on exit code 2 or 3', async (t) => {
  const units = [
    [shipped(UNIT), shipped(UNIT), SERVE_OPTIONS],
    [shipped(UNIT), shipped('postgres.conf'), SERVE_OPTIONS],
    [shipped(SHADOW_UNIT), shipped(SHADOW_UNIT), SHADOW_OPTIONS],
    [shipped(GATEWAY_UNIT), shipped(GATEWAY_UNIT), GATEWAY_OPTIONS],
  ] as const;
  for (const [unit, text, options] of units) {
    const command = unitValues(text, 'ExecStart').at(-1) ?? '';
    const settings = [command, ...unitValues(unit, 'Environment')].join(' ');
    const graceSeconds = Number(/(?:--shutdown-grace |_GRACE=)(\d+)s\b/.exec(settings)?.[1]);
    t.ok(Number.parseInt(unitValues(unit, 'TimeoutStopSec')[0] ?? '', 10) > graceSeconds);
    const names: string[] = options.map(({ name }) => name);
    const given = [...command.matchAll(/--([a-z-]+)/g)].map(([, name = '']) => name);
    t.ok(given.length >= 2 && given.every((name) => names.includes(name)), given.join(', '));
    t.strictSame(unitValues(unit, 'Restart'), ['on-failure']);
    t.strictSame(unitValues(unit, 'RestartPreventExitStatus'), ['2 3']);
  }
});

t.test('the units load exactly the credentials that they use', async (t) => {
  const files = [
    [shipped('postgres.conf'), 3],
    [shipped(SHADOW_UNIT), 3],
    [shipped(GATEWAY_UNIT), 2],
  ] as const;
  for (const [text, count] of files) {
    const loaded = unitValues(text, 'LoadCredential').map((line) => line.split(':')[0]);
    const command = unitValues(text, 'ExecStart').at(-1) ?? '';
    const used = [...command.matchAll(/\$\{CREDENTIALS_DIRECTORY\}\/(\S+)/g)].map(
      ([, name]) => name,
    );
    t.equal(used.length, count);
    // These two credentials are referenced by configuration files, not by the command line.
    t.strictSame(
      loaded.filter((name) => name !== 'provider.key' && name !== 'prices.yaml').sort(),
      used.sort(),
    );
  }
});
