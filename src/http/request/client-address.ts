/**
 * Determines the client address: the socket's, or the one that a trusted proxy reports. Without
 * trusted proxies, forwarding headers are ignored, since any client can send them.
 */
import ipaddr = require('ipaddr.js');

type Address = ipaddr.IPv4 | ipaddr.IPv6;
type Network = [Address, number];
/** The prefix length of an IPv4-mapped IPv6 address, `::ffff:a.b.c.d`. */
const MAPPED_BITS = 96;

/** More hops than any real proxy chain has. Earlier entries are ignored. */
const HOPS_MAX = 32;

/** The forwarding headers of a request. Each is '' if it is absent. */
export interface ForwardedHeaders {
  readonly forwarded: string;
  readonly xForwardedFor: string;
}

export class ClientAddresses {
  private readonly trusted: readonly Network[];

  /** `trustedProxies` are addresses or CIDRs. */
  constructor(trustedProxies: readonly string[]) {
    this.trusted = trustedProxies.map(parseNetwork);
  }

  get trustsHeaders(): boolean {
    return this.trusted.length > 0;
  }

  /**
   * Returns the client's address, with an IPv4-mapped one as IPv4, or 'unknown' if there is none.
   */
  of(socketAddress: ArrayBuffer, headers: ForwardedHeaders): string {
    if (!this.trustsHeaders && socketAddress.byteLength === 4) {
      // This fast path for the common case costs a tenth of parsing.
      const bytes = new Uint8Array(socketAddress);
      return `${bytes[0]}.${bytes[1]}.${bytes[2]}.${bytes[3]}`;
    }
    const socket = fromBytes(socketAddress);
    if (socket === undefined) return 'unknown';
    if (!this.isTrusted(socket)) return socket.toString();
    return String(this.firstUntrusted(hopsOf(headers)) ?? socket);
  }

  /** The client in a list of hops that an authenticated gateway reports, ending with its peer. */
  ofReported(xForwardedFor: string): string {
    return String(this.firstUntrusted(hopsOf({ forwarded: '', xForwardedFor })) ?? 'unknown');
  }

  private firstUntrusted(hops: readonly string[]): Address | undefined {
    let client: Address | undefined;
    for (const hop of hops.slice(-HOPS_MAX).reverse()) {
      const address = parseHop(hop);
      // At an obfuscated or malformed hop, the proxy that reported it counts as the client.
      if (address === undefined) break;
      client = address;
      if (!this.isTrusted(address)) break;
    }
    return client;
  }

  private isTrusted(address: Address): boolean {
    return this.trusted.some(
      ([network, bits]) => network.kind() === address.kind() && address.match(network, bits),
    );
  }
}

/** One host usually controls a whole IPv6 /64, and could use every address in it. */
const IPV6_BYTES_COUNTED = 8;

/**
 * The rate limiting key for a result of `ClientAddresses.of`: an IPv4 address, or the /64 of an
 * IPv6 address. Any other text is returned unchanged.
 */
export function rateLimitKey(client: string): string {
  if (!client.includes(':') || !ipaddr.IPv6.isValid(client)) return client;
  const address = unmapped(ipaddr.parse(client));
  if (address.kind() === 'ipv4') return address.toString();
  const bytes = address.toByteArray().fill(0, IPV6_BYTES_COUNTED);
  return `${ipaddr.fromByteArray(bytes).toString()}/${IPV6_BYTES_COUNTED * 8}`;
}

function parseNetwork(text: string): Network {
  try {
    if (text.includes('/')) {
      const [address, bits] = ipaddr.parseCIDR(text);
      const isMapped = bits >= MAPPED_BITS && unmapped(address) !== address;
      return isMapped ? [unmapped(address), bits - MAPPED_BITS] : [address, bits];
    }
    const address = ipaddr.process(text);
    return [address, address.kind() === 'ipv4' ? 32 : 128];
  } catch {
    throw new Error(`not an IP address or CIDR range: ${text}`);
  }
}

function fromBytes(bytes: ArrayBuffer): Address | undefined {
  if (bytes.byteLength !== 4 && bytes.byteLength !== 16) return undefined;
  return unmapped(ipaddr.fromByteArray([...new Uint8Array(bytes)]));
}

function unmapped(address: Address): Address {
  if (address.kind() === 'ipv6') {
    const six = address as ipaddr.IPv6;
    if (six.isIPv4MappedAddress()) return six.toIPv4Address();
  }
  return address;
}

/**
 * Returns the hops that the proxies report. A proxy writes one of the two headers and passes the
 * other through from the client. If both are present, either could be forged, so neither is
 * trusted.
 */
function hopsOf({ forwarded, xForwardedFor }: ForwardedHeaders): string[] {
  if (forwarded === '') return xForwardedFor.split(',').map((hop) => hop.trim());
  return xForwardedFor === '' ? forwardedHops(forwarded) : [];
}

/** The `for` of each element of `Forwarded` (RFC 7239 §4), in order; '' where there is none. */
function forwardedHops(header: string): string[] {
  return header.split(',').map((element) => {
    for (const pair of element.split(';')) {
      const match = /^\s*for\s*=\s*"?([^"]*)"?\s*$/i.exec(pair);
      if (match !== null) return match[1] ?? '';
    }
    return '';
  });
}

/** Accepts an address with or without a port, including bracketed IPv6. */
function parseHop(hop: string): Address | undefined {
  const bracketed = /^\[([^\]]*)\](?::\d{1,5})?$/.exec(hop);
  const withPort = /^(\d{1,3}(?:\.\d{1,3}){3}):\d{1,5}$/.exec(hop);
  const text = bracketed?.[1] ?? withPort?.[1] ?? hop;
  const four = ipaddr.IPv4.isValidFourPartDecimal(text);
  if (!four && !(text.includes(':') && ipaddr.IPv6.isValid(text))) return undefined;
  return unmapped(ipaddr.parse(text));
}
