/**
 * For `halo chart`: sets the values for the Ingresses that take the place of a setup's Caddyfile.
 */
import { isIP } from 'node:net';
import { isLoopback } from '#command-line/options/option-values.js';
import { GATEWAY_PATHS } from '../init/gateway-paths.js';
import type { Release } from './release.js';

export function addIngresses(
  release: Release,
  serverUrl: string | null,
  gatewayUrl: string | undefined,
): void {
  const prefixes = GATEWAY_PATHS.map((path) => ({ path: path.replace(/\/?\*$/, '') }));
  addIngress(release, 'server', serverUrl ?? undefined, 'HALO_PUBLIC_URL');
  addIngress(release, 'gateway', gatewayUrl, 'publicUrl in gateway.yaml', prefixes);
}

function addIngress(
  release: Release,
  component: string,
  publicUrl: string | undefined,
  setting: string,
  paths?: readonly object[],
): void {
  const url = publicUrl !== undefined && URL.canParse(publicUrl) ? new URL(publicUrl) : undefined;
  if (url?.protocol !== 'https:' || isIP(hostOf(url)) !== 0) {
    release.warnings.push(
      `The ${component} gets no Ingress, because ${setting} is not an https URL with a DNS name.`,
    );
    return;
  }
  const host = url.hostname;
  if (url.port !== '') {
    release.warnings.push(
      `The ingress controller must serve the ${component} on port ${url.port}.`,
    );
  }
  release.set(`${component}.ingress`, {
    enabled: true,
    hosts: [{ host, ...(paths && { paths }) }],
    tls: [{ secretName: `${host}-tls`, hosts: [host] }],
  });
}

/** Warns if a pod cannot reach the URL. It never quotes the URL, which can have a password. */
export function warnOfLoopback(release: Release, subject: string, url: string): void {
  if (URL.canParse(url) && isLoopback(hostOf(new URL(url)))) {
    release.warnings.push(`${subject} has a loopback address, which a pod cannot reach.`);
  }
}

function hostOf({ hostname }: URL): string {
  return hostname.replace(/^\[|\]$/g, '');
}
