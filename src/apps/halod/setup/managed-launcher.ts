/**
 * Shell code for managed machines, which `managed-script.ts` installs: the launcher that runs
 * `halod`, and the checks that it shares with the installation script. If an upgrade has removed
 * its Node, the launcher finds another, but only one that users cannot change. `halod` runs the
 * same search if its Node is too old, so this file must run on Node 12.
 */

import { MANAGED_HOME as HOME } from '#coding-agents/parts/setup.js';
import { IS_SUPPORTED_NODE, SUPPORTED_NODE } from '#runtime/node-version.js';

/** Patterns for the paths of Node, one per line. */
const NODES = `${HOME}/node-paths`;

export const NODE_CHECKS = `# Whether only root can change this path and every directory above it.
is_protected() {
  path=$1
  while [ "$path" != / ]; do
    [ -n "$(find "$path" -prune -user root ! -perm -g+w ! -perm -o+w 2>/dev/null)" ] || return 1
    path=$(dirname "$path")
  done
}

# Prints the real path of a Node that is protected and new enough.
usable_node() {
  real=$(readlink -f "$1") && is_protected "$real" &&
    "$real" -e 'process.exit(${IS_SUPPORTED_NODE} ? 0 : 1)' </dev/null && echo "$real"
}
`;

/** A step of the installation script, after it has found `$node` at `$candidate`. */
export const RECORD_NODES = `# Where to look once this Node is gone. A * stands for any version.
printf '%s\\n' "$candidate" "$(printf '%s\\n' "$node" | sed -E 's/[0-9]+([._][0-9]+)*/*/g')" |
  put 644 ${NODES}
`;

/** Defines the shell function `find_node`, which prints the path of a protected Node, if any. */
export const MANAGED_SEARCH = `${NODE_CHECKS}
find_node() (
  PATH=/usr/bin:/bin
  IFS='
'
  for candidate in ${HOME}/node $(cat ${NODES}) /usr/bin/node /usr/local/bin/node \\
    /usr/local/lib/halod/node; do
    usable_node "$candidate" && break
  done
) 2>/dev/null
`;

export const MANAGED_LAUNCHER = `#!/bin/sh
unset NODE_OPTIONS
[ ! -x ${HOME}/node ] || exec ${HOME}/node ${HOME}/halod.cjs "$@"

${MANAGED_SEARCH}
node=$(find_node)
[ -z "$node" ] || exec "$node" ${HOME}/halod.cjs "$@"

# With any other exit code, the clients would run the tool unchecked.
echo 'Halos cannot find ${SUPPORTED_NODE}. Ask your administrator to install it.' >&2
exit 2
`;
