/**
 * Options that exclude a `bind` line from IPv6 duplication: it already configures IPv6, has an ID
 * that must be unique, or trusts senders to report the client's address.
 */
const IPV6_EXEMPT_OPTIONS = /\s(v6only|v4v6|id|accept-proxy|accept-netscaler-cip)(\s|$)/;

/**
 * Matches `*:2222` or `:2222`, also with a port range: all IPv4 addresses, with no mention of IPv6.
 */
const WILDCARD_V4 = /^\*?:(\d+(?:-\d+)?)$/;

/** Matches the IPv6 wildcard addresses. */
const WILDCARD_V6 = /^(?:ipv6@(?:\*|::|\[::\])?|::|\[::\]):(\d+(?:-\d+)?)$/;

/**
 * Returns the arguments of additional `bind` lines that open the same ports for IPv6. Separate
 * sockets preserve the addresses of both IPv4 and IPv6 clients. `0.0.0.0:2222` stays IPv4-only. So
 * does `accept-proxy`, because the firewall that protects such a port may cover only IPv4.
 * @param binds the arguments of one frontend's `bind` lines
 * @param all the same for all frontends of the app. Another frontend may already have the port for
 * IPv6, and the kernel would then distribute clients across both.
 */
export function bindsForIPv6(binds: readonly string[], all = binds): string[] {
  const addresses = (bind: string) => (bind.trim().split(/\s+/)[0] ?? '').split(',');
  const ipv6Ports = new Set(
    all.flatMap(addresses).flatMap((address) => WILDCARD_V6.exec(address)?.[1] ?? []),
  );
  return binds.flatMap((bind) => {
    if (IPV6_EXEMPT_OPTIONS.test(bind)) return [];
    const ports = addresses(bind).flatMap((address) => WILDCARD_V4.exec(address)?.[1] ?? []);
    const missing = ports.filter((port) => !ipv6Ports.has(port)).map((port) => `[::]:${port}`);
    const rest = /^\s*\S+(.*)$/s.exec(bind)?.[1]?.trim() ?? '';
    return missing.length === 0 ? [] : [[missing.join(','), rest, 'v6only'].filter(Boolean).join(' ')];
  });
}

/** Hosts that exist on every node: the wildcards and IPv4 loopback. */
const ALWAYS_PRESENT = /^(?:\*|0\.0\.0\.0|::|127\.[\d.]+|)$/;

/** Returns the addresses and names in the arguments of a `bind` line that a node may not have. */
export function specificHosts(bind: string): string[] {
  const addresses = (bind.trim().split(/\s+/)[0] ?? '').split(',');
  return addresses
    .map((address) => address.replace(/^ipv[46]@|:[^:]*$|[[\]]/g, ''))
    .filter((host) => !ALWAYS_PRESENT.test(host));
}

/**
 * Adds `transparent` to a `bind` line with a specific address, and returns other lines unchanged.
 * Without it HAProxy does not start while the address is missing. With it the socket accepts
 * connections as soon as the address exists.
 */
export function toleratingMissingAddress(line: string): string {
  const [, head, bind = '', options = ''] = /^(\s*bind\s+)(\S+)(.*)$/.exec(line) ?? [];
  if (specificHosts(bind).length === 0 || /^[^#]*\stransparent(?:\s|$)/.test(options)) return line;
  return `${head}${bind} transparent${options}`;
}
