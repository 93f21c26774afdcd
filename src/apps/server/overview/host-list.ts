/** The most hosts to name. More would not fit into a problem's two lines. */
const NAMED_MAX = 3;

/**
 * Names the hosts of processes for a problem's text, as in ` on pod-1, pod-2`. Empty if none is
 * known.
 */
export function onHosts(processes: ReadonlyArray<{ readonly host?: string }>): string {
  const hosts = [...new Set(processes.flatMap(({ host }) => host ?? []))];
  const more = hosts.length > NAMED_MAX ? ` and ${hosts.length - NAMED_MAX} more` : '';
  return hosts.length === 0 ? '' : ` on ${hosts.slice(0, NAMED_MAX).join(', ')}${more}`;
}
