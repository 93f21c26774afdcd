/**
 * Detects proxy environment variables, such as `https_proxy`. Halos does not use these proxies, and
 * reports that when a connection fails.
 */

const VARIABLES = ['http_proxy', 'https_proxy', 'all_proxy'];

/** A note for an error message; '' if no proxy variable is set, or if Node itself uses it. */
export function ignoredProxyNote(
  environment: Readonly<Record<string, string | undefined>>,
): string {
  if (environment['NODE_USE_ENV_PROXY'] === '1') return '';
  const found = VARIABLES.flatMap((name) => [name, name.toUpperCase()]).find(
    (name) => (environment[name] ?? '') !== '',
  );
  return found === undefined ? '' : `${found} is set but ignored: Halos connects directly`;
}
