/**
 * Whether a host matches one of the domains. `*.example.com` matches all subdomains of example.com
 * at any depth, and `*` matches every host.
 */
export function isHostAllowed(host: string, domains: readonly string[]): boolean {
  const name = host.toLowerCase();
  return domains.some((domain) => {
    const pattern = domain.toLowerCase();
    if (pattern === '*') return true;
    return pattern.startsWith('*.')
      ? name.endsWith(pattern.slice(1)) && name !== pattern.slice(1)
      : name === pattern;
  });
}

/** Returns a hint that states the tenant's port range. */
export const portRangeHint = (ports: readonly [number, number] | undefined): string =>
  ports === undefined
    ? 'Ask a cluster admin for a port range.'
    : `Use a port from ${ports[0]} to ${ports[1]}.`;

export const isPortAllowed = (
  from: number,
  to: number,
  ports: readonly [number, number] | undefined,
): boolean => ports !== undefined && from >= ports[0] && to <= ports[1] && from <= to;
