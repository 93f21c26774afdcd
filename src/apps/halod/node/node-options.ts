/**
 * The part of `NODE_OPTIONS` that `halod` keeps. A project sets that variable for its own Node. Its
 * preloads, or a flag that Node 26 lacks, would keep `halod` from starting, and a client may then
 * run the tool unchecked. This file must run on Node 12.
 */

/** The beginnings of the options that a machine may need to reach the server. */
const KEPT = [
  '--use-system-ca',
  '--use-openssl-ca',
  '--dns-result-order=',
  '--no-network-family-autoselection',
];

export function ownNodeOptions(given = ''): string {
  return given
    .split(' ')
    .filter((option) => KEPT.some((start) => option.startsWith(start)))
    .join(' ');
}

/** The same as shell code, which changes the variable. */
export const KEEP_OWN_NODE_OPTIONS = `# A project's options can keep halod from starting.
if [ -n "$NODE_OPTIONS" ]; then
  own_options=
  for option in $NODE_OPTIONS; do
    case $option in ${KEPT.map((start) => `${start}*`).join(' | ')})
      own_options=\${own_options:+$own_options }$option
    esac
  done
  NODE_OPTIONS=$own_options
fi
`;
