/**
 * `halod setup --print --managed`: a script that a device management tool runs as root. It installs
 * `halod` where users cannot change it, and writes the client's managed settings.
 */
import { hash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { shellWord } from '#cli/program/shell-word.js';
import { managedDirectory, POLICY_HELPER } from '#coding-agents/claude-code/managed-settings.js';
import type { Device } from '../device.js';
import { CLIENTS } from './clients.js';
import { offerOf } from './offer.js';
import { type Setting, settingsAlone } from './settings.js';
import type { Setup } from './setup.js';

const HOME = '/opt/halod';
/** Marks a `requirements.toml` that the script may replace. */
const MARK = '# Written by halod setup.';
/** Claude Code's shortest interval, and its longest wait. */
const HELPER = { path: POLICY_HELPER, timeoutMs: 10_000, refreshIntervalMs: 60_000 };
/** What the helper and its background refresh need. `NODE_OPTIONS` would let a user inject code. */
const KEPT_VARIABLES = [
  'HOME',
  'CLAUDE_CODE_VERSION',
  'NODE_EXTRA_CA_CERTS',
  ...['HTTPS_PROXY', 'ALL_PROXY', 'NO_PROXY'].flatMap((name) => [name, name.toLowerCase()]),
];

const LAUNCHER = `#!/bin/sh
unset NODE_OPTIONS
exec ${HOME}/node ${HOME}/halod.cjs "$@"
`;

const HELPER_SCRIPT = `#!/bin/sh
# Claude Code does not start if this fails. With {}, it uses the machine's own managed settings.
output=$(/usr/bin/env -i PATH=/usr/bin:/bin \\
${KEPT_VARIABLES.map((name) => `  \${${name}:+"${name}=$${name}"} \\\n`).join('')}\
  ${HOME}/node ${HOME}/halod.cjs policy-helper </dev/null) || output=
printf '%s\\n' "\${output:-"{}"}"
`;

const FUNCTIONS = `fail() { echo "halod: $1" >&2; exit 1; }

# Replaces a file atomically, because a client may be starting.
put() { mkdir -p "$(dirname "$2")"; cat >"$2.new"; chmod "$1" "$2.new"; mv -f "$2.new" "$2"; }

# Whether only root can change this path and every directory above it.
is_protected() {
  path=$1
  while [ "$path" != / ]; do
    [ -n "$(find "$path" -prune -user root ! -perm -g+w ! -perm -o+w 2>/dev/null)" ] || return 1
    path=$(dirname "$path")
  done
}

has_digest() { { sha256sum "$1" || shasum -a 256 "$1"; } 2>/dev/null | grep -q "^$digest "; }
`;

const INSTALL = `# A user's own Node is never run, because this script runs as root.
node=
for candidate in \${HALOD_NODE:-/usr/bin/node /usr/local/bin/node}; do
  real=$(readlink -f "$candidate") && is_protected "$real" &&
    "$real" -e 'process.exit(require("zlib").crc32 ? 0 : 1)' && node=$real && break
done
[ -n "$node" ] ||
  fail 'install Node.js 20.15 or newer so that only root can change it, or set HALOD_NODE'

mkdir -p ${HOME}
is_protected "$(readlink -f ${HOME})" || fail 'users can change ${HOME} or a directory above it'
if ! has_digest ${HOME}/halod.cjs; then
  if [ -n "\${HALOD_FILE:-}" ]; then cat "$HALOD_FILE"; else curl -fsS "$url"; fi >${HOME}/download
  has_digest ${HOME}/download ||
    fail 'this is another version of halod: print the script with that one'
  mv -f ${HOME}/download ${HOME}/halod.cjs
fi
ln -sf "$node" ${HOME}/node
`;

export async function printManagedScript(setup: Setup, device: Device): Promise<void> {
  const { name, console, host } = setup;
  const halod = (...words: string[]) => [`${HOME}/halod`, ...words];
  const offer = await offerOf(setup, device);
  const target = { ...offer, agent: name, halod, home: '~', environment: {}, canExplain: true };
  const settings = CLIENTS[name].settings(target);
  const file = settings[0]?.file ?? '';
  // Managed settings only restrict MCP servers. Users add the gateway's with `halod setup`.
  const own = settings.filter(({ path }) => path[0] !== CLIENTS[name].mcpKey);
  const [before, after] = name === 'codex' ? codexSteps(file, own) : claudeCodeSteps(file, own);
  const start = `#!/bin/sh
# Connects ${CLIENTS[name].title} to Halos for all users of a Linux or macOS machine.
set -eu
umask 022
url=${shellWord(`${device.identity.url}/api/v1/halod`)}
digest=${hash('sha256', await readFile(host.program()[1] ?? ''))}
`;
  const parts = [start, FUNCTIONS, before, INSTALL, put('755', `${HOME}/halod`, LAUNCHER), after];
  console.out(parts.join('\n'));
  console.err(
    'Run this script as root on each machine, from Jamf, Intune or a configuration tool.\n' +
      `Each user then enrolls with \`${HOME}/halod enroll\`.\n`,
  );
}

/** No line of JSON, TOML or these scripts consists of the delimiter. */
function put(mode: string, path: string, text: string): string {
  return `put ${mode} ${path} <<'END_OF_FILE'\n${text}END_OF_FILE\n`;
}

function textOf(settings: readonly Setting[]): string {
  return settingsAlone(settings)[0]?.[1] ?? '';
}

/** The checks that precede any change, and the files to write. */
function claudeCodeSteps(file: string, settings: readonly Setting[]): [string, string] {
  const checks = `directory=${managedDirectory('linux')}
[ "$(uname)" != Darwin ] || directory=${shellWord(managedDirectory('darwin'))}
[ ! -e '/Library/Managed Preferences/com.anthropic.claudecode.plist' ] ||
  echo "halod: a configuration profile hides $directory: add the keys of 50-halos.json to it" >&2
`;
  const text = textOf([{ file, path: ['policyHelper'], value: HELPER }, ...settings]);
  const files = [
    put('755', HELPER.path, HELPER_SCRIPT),
    put('644', '"$directory/managed-settings.d/50-halos.json"', text),
  ];
  return [checks, files.join('\n')];
}

function codexSteps(file: string, settings: readonly Setting[]): [string, string] {
  const checks = `file=/etc/codex/requirements.toml
[ ! -e "$file" ] || grep -qxF '${MARK}' "$file" ||
  fail "$file is your own: move it aside, and add its content to the end of this script"
`;
  const required = settings.map((setting) =>
    setting.path[0] === 'web_search'
      ? { file, path: ['allowed_web_search_modes'], value: [setting.value] }
      : setting,
  );
  const text = textOf([...required, { file, path: ['features', 'hooks'], value: true }]);
  return [checks, put('644', '"$file"', `${MARK}\n${text}`)];
}
