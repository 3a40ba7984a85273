import { isIP } from 'node:net';

/**
 * Returns the canonical form of a host. `127.1`, `0x7f000001` and `[0:0::1]` become the addresses
 * that they denote, with IPv6 in brackets. Returns undefined if the host is not valid.
 */
export function canonicalHost(host: string): string | undefined {
  const name = host.toLowerCase().replace(/\.$/, '');
  if (!/^\[|:|^(?:(?:\d+|0x[\da-f]*)(?:\.|$))+$/.test(name)) return name === '' ? undefined : name;
  const url = `http://${isIP(name) === 6 ? `[${name}]` : name}`;
  return URL.canParse(url) ? new URL(url).hostname : undefined;
}

const LOCAL_HOSTS = /^(?:127|0|169\.254)\.|^\[(?:::1?|fe[89ab].:.*)\]$|^(?:.*\.)?localhost$|^ip6-/;

/** Cloud metadata services that are not on a link-local address. */
const METADATA_HOSTS = new Set([
  ...['[fd00:ec2::254]', '100.100.100.200', 'metadata.google.internal', 'instance-data.ec2.internal'],
]);

/**
 * Returns whether a host is the local machine, under any name or address, or a link-local or
 * metadata address, where clouds serve a machine's credentials.
 * @param host in the form that `canonicalHost` returns
 */
export function isLocalOrMetadataHost(host: string): boolean {
  // Unwrap an IPv4 address that is embedded in an IPv6 address.
  const [, high] = /^\[::(?:ffff:)?([\da-f]+):[\da-f]+\]$/.exec(host) ?? [];
  if (high !== undefined) {
    const first = Number.parseInt(high, 16);
    return isLocalOrMetadataHost(`${first >> 8}.${first & 255}.0.0`);
  }
  return LOCAL_HOSTS.test(host) || METADATA_HOSTS.has(host);
}
