/**
 * Finds proxy and CA settings with which a coding agent may fail to reach the gateway although
 * `halod` reaches it.
 */

import { type Finding, note, problem } from '#coding-agents/finding.js';
import type { CodingAgent } from '#coding-agents/names.js';
import type { Environment } from '#coding-agents/parts/files.js';
import { DIAGNOSIS_PARTS } from '#coding-agents/registry/diagnosis.js';
import { PRODUCTS } from '#coding-agents/registry/product.js';
import { isLoopback } from '#command-line/options/option-values.js';
import { hostOf } from '#http/outbound/no-proxy.js';

/** Checks the client's own `variables`. `hasOwnCa` is whether `halod` was given `--ca-file`. */
export function networkFindings(
  name: CodingAgent,
  gatewayUrl: string,
  variables: Environment,
  hasOwnCa: boolean,
): Finding[] {
  if (!URL.canParse(gatewayUrl)) return [];
  const url = new URL(gatewayUrl);
  const { title } = PRODUCTS[name];
  const { proxyVariables, caVariables: names } = DIAGNOSIS_PARTS[name];
  const findings: Finding[] = [];
  const proxy = Object.keys(variables).find((one) => proxyVariables.test(one) && variables[one]);
  if (proxy !== undefined && isLoopback(url.hostname) && !isExempt(url, variables)) {
    const text = `${title} calls ${gatewayUrl} through the proxy in ${proxy}, not directly.`;
    findings.push(problem(text, `Add ${hostOf(url)} to NO_PROXY and no_proxy.`));
  }
  if (hasOwnCa && url.protocol === 'https:' && !names.some((one) => variables[one])) {
    const text = `${title} does not use the CA that halod was given.`;
    findings.push(note(text, `If it reports a certificate error, set ${names[0]} to that file.`));
  }
  return findings;
}

function isExempt(url: URL, variables: Environment): boolean {
  const entries = `${variables['NO_PROXY'] ?? ''},${variables['no_proxy'] ?? ''}`.split(/[\s,]+/);
  return entries.some((one) => ['*', hostOf(url), url.host, '127.0.0.0/8'].includes(one));
}
