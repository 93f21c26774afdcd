/** Exceptions from a proxy, in the syntax of `NO_PROXY`. No name is resolved to match one. */
import { BlockList, isIP } from 'node:net';

/** A host, domain or bracketed IPv6 address, with an optional port. */
const HOST_ENTRY = /^(?:(?:\*?\.)?[\w-]+(?:\.[\w-]+)*|\[[\da-f:.]+\])(?::\d{1,5})?$/;

/** The URL's host, without the brackets of an IPv6 address. */
export function hostOf(url: URL): string {
  return url.hostname.replace(/^\[(.*)\]$/, '$1');
}

export function portOf(url: URL): number {
  return Number(url.port || (url.protocol === 'https:' ? 443 : 80));
}

export function exceptionsIn(list: string): string[] {
  return list
    .toLowerCase()
    .split(/[\s,]+/)
    .filter(Boolean);
}

/** Whether an entry can ever match. A URL or `10.*` cannot. */
export function isValidException(entry: string): boolean {
  return entry === '*' || networkOf(entry) !== undefined || HOST_ENTRY.test(entry);
}

/**
 * Whether an entry exempts a URL from the proxy. A domain covers itself and its subdomains, and a
 * network covers only URLs with an IP address.
 */
export function isExempt(url: URL, entry: string): boolean {
  if (entry === '*') return true;
  const host = hostOf(url);
  const network = networkOf(entry);
  if (network !== undefined) return isIP(host) !== 0 && network.check(host, familyOf(host));
  const name = entry.replace(/^\*?\./, '');
  const forms = [url.hostname, `${url.hostname}:${portOf(url)}`];
  return name !== '' && forms.some((form) => form === name || form.endsWith(`.${name}`));
}

function networkOf(entry: string): BlockList | undefined {
  const [, address = '', bits] = /^([^/%]+)(?:\/(\d{1,3}))?$/.exec(entry) ?? [];
  const bitsMax = isIP(address) === 4 ? 32 : 128;
  if (isIP(address) === 0 || Number(bits) > bitsMax) return undefined;
  const list = new BlockList();
  list.addSubnet(address, Number(bits ?? bitsMax), familyOf(address));
  return list;
}

function familyOf(address: string): 'ipv4' | 'ipv6' {
  return isIP(address) === 4 ? 'ipv4' : 'ipv6';
}
