/**
 * Shell code that finds a supported Node on a user's Linux or macOS machine. The launcher runs it
 * when its Node is gone, and `halod` runs it when its Node is too old. So this file must run on
 * Node 12.
 */
import { shellWord } from '#command-line/program/shell-word.js';
import { IS_SUPPORTED_NODE } from '#runtime/node-version.js';

/** The first is where an image keeps a Node for `halod` alone, in addition to the project's. */
export const SYSTEM_NODES = [
  '/usr/local/lib/halod/node',
  '/opt/homebrew/bin/node',
  '/usr/local/bin/node',
  '/usr/bin/node',
];
/**
 * Where Homebrew puts a version that it does not link, and where dev containers have nvm. Both
 * tools are Git checkouts, so the search would not take their Node from the `PATH`.
 */
const TOOL_NODES = [
  '/opt/homebrew/opt/node@*/bin/node',
  '/usr/local/opt/node@*/bin/node',
  '/usr/local/share/nvm/versions/node/*/bin/node',
];
/**
 * Where version managers put Node, below the home directory. An editor's `PATH` often lacks them.
 */
const VERSION_MANAGER_NODES = [
  '.nvm/versions/node/*/bin/node',
  '.config/nvm/versions/node/*/bin/node',
  '.nodenv/versions/*/bin/node',
  '.volta/bin/node',
  '.local/share/fnm/aliases/default/bin/node',
  '.local/share/mise/installs/node/*/bin/node',
  '.asdf/installs/nodejs/*/bin/node',
];
/** A directory that is named after a version of Node. */
export const VERSION_NAME = /^v?\d+(\.\d+)*(_\d+)?$/;
/** Prints the real path, also behind a shim, unless this Node is too old. */
export const PROBE = `${IS_SUPPORTED_NODE} ? process.execPath : ""`;

/**
 * Defines the shell function `find_node`, which prints the path of a Node or fails. It tries its
 * arguments, the other versions of `node`, the usual places, and last the `PATH`.
 */
export function nodeSearch(node: string, systemRoot: string): string {
  const otherVersions = node
    .split('/')
    .map((part) => (VERSION_NAME.test(part) ? '*' : part && shellWord(part)))
    .join('/');
  const candidates = [
    '"$@"',
    otherVersions,
    ...SYSTEM_NODES.map((path) => shellWord(systemRoot + path)),
    ...TOOL_NODES.map((pattern) => (systemRoot && shellWord(systemRoot)) + pattern),
    ...VERSION_MANAGER_NODES.map((path) => `"$HOME"/${path}`),
    '"$on_path"',
  ];
  return `# An agent writes a project's files, so a Node among them must not decide its tool calls.
is_outside_projects() {
  case $1 in */node_modules/* | */./* | */../*) return 1 ;; /*) ;; *) return 1 ;; esac
  folder=\${1%/*}
  while [ -n "$folder" ] && ! [ "$folder" -ef "$HOME" ]; do
    if [ "$folder" -ef . ] || [ -e "$folder/.git" ]; then return 1; fi
    folder=\${folder%/*}
  done
}

find_node() (
  on_path=$(command -v node)
  is_outside_projects "$on_path" || on_path=
  # In a project, a version manager's shim would run the Node that the project's files select.
  cd /
  for candidate in ${candidates.join(' \\\n    ')}
  do
    case $candidate in /*) ;; *) continue ;; esac
    found=$("$candidate" -p '${PROBE}' 2>/dev/null </dev/null)
    [ -x "$found" ] && printf '%s\\n' "$found" && exit
  done
  exit 1
)
`;
}
