/** Canonical host names for the action `egress`, so that no other spelling bypasses a policy. */

const EGRESS = /^(?:egress|(?:\w+::)*Action::"egress")$/;
const HOST_TYPE = /(?:^|:)Host$/;
const HOST_AND_PORT = /^(\[[\da-f:.]+\]|[^\s:/?#@[\]\\%]+)(?::(\d{1,5}))?$/i;
const MAPPED_IPV4 = /^\[::ffff:([\da-f]{1,4}):([\da-f]{1,4})\]$/;

export function isHostType(type: string): boolean {
  return HOST_TYPE.test(type);
}

export function isEgress(action: string, resourceType: string): boolean {
  return EGRESS.test(action) && isHostType(resourceType);
}

/**
 * Returns `host:port` in lowercase ASCII without a trailing dot. Undefined if the text is not a
 * host, or if it has no port and there is no default.
 */
export function canonicalHost(text: string, defaultPort?: number): string | undefined {
  const [, name, written = defaultPort] = HOST_AND_PORT.exec(text.trim()) ?? [];
  const port = Number(written);
  if (name === undefined || !(port >= 1 && port <= 65_535)) return undefined;
  if (!URL.canParse(`https://${name}`)) return undefined;
  const host = new URL(`https://${name}`).hostname.replace(/\.$/, '');
  if (host.split('.').includes('')) return undefined;
  return `${unmapped(host)}:${port}`;
}

/** An IPv4 address that is written as IPv6 reaches the same host. */
function unmapped(host: string): string {
  const halves = MAPPED_IPV4.exec(host)?.slice(1);
  const bytes = halves?.map((half) => Number.parseInt(half, 16)).flatMap((n) => [n >> 8, n & 255]);
  return bytes?.join('.') ?? host;
}
