/** Finds the ways in which a client's connection to the gateway differs from that of `halod`. */
import { isLoopback } from '#cli/options/option-values.js';
import { type Finding, note, problem } from '#coding-agents/finding.js';
import { hostOf } from '#http/outbound/no-proxy.js';
import { CLIENTS, type ClientName, type Target } from '../setup/clients.js';

/** Each client sends an `http://` URL through these proxies, even on loopback. */
const PROXIES = {
  'claude-code': /^(https?|all)_proxy$/i,
  codex: /^(http|all)_proxy$/i,
};
const CA_VARIABLES = {
  'claude-code': ['NODE_EXTRA_CA_CERTS'],
  codex: ['CODEX_CA_CERTIFICATE', 'SSL_CERT_FILE'],
};

/** `variables` are those that the client has. `hasOwnCa`: `halod` was given `--ca-file`. */
export function networkFindings(
  name: ClientName,
  gatewayUrl: string,
  variables: Target['environment'],
  hasOwnCa: boolean,
): Finding[] {
  if (!URL.canParse(gatewayUrl)) return [];
  const url = new URL(gatewayUrl);
  const { title } = CLIENTS[name];
  const findings: Finding[] = [];
  const proxy = Object.keys(variables).find((one) => PROXIES[name].test(one) && variables[one]);
  if (proxy !== undefined && isLoopback(url.hostname) && !isExempt(url, variables)) {
    const text = `${title} calls ${gatewayUrl} through the proxy in ${proxy}, not directly.`;
    findings.push(problem(text, `Add ${hostOf(url)} to NO_PROXY and no_proxy.`));
  }
  const names = CA_VARIABLES[name];
  if (hasOwnCa && url.protocol === 'https:' && !names.some((one) => variables[one])) {
    const text = `${title} does not use the CA that halod was given.`;
    findings.push(note(text, `If it reports a certificate error, set ${names[0]} to that file.`));
  }
  return findings;
}

function isExempt(url: URL, variables: Target['environment']): boolean {
  const entries = `${variables['NO_PROXY'] ?? ''},${variables['no_proxy'] ?? ''}`.split(/[\s,]+/);
  return entries.some((one) => ['*', hostOf(url), url.host, '127.0.0.0/8'].includes(one));
}
