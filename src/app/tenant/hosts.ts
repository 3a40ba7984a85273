/**
 * Whether a host is one of these: `*.example.com` has all below example.com, at any depth, and `*`
 * has all.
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

/** What is between two numbers, in words for a person. */
export const portsText = (ports: readonly [number, number] | undefined): string =>
  ports === undefined
    ? 'Ask a cluster admin for a port range.'
    : `Use a port from ${ports[0]} to ${ports[1]}.`;

export const isPortAllowed = (
  from: number,
  to: number,
  ports: readonly [number, number] | undefined,
): boolean => ports !== undefined && from >= ports[0] && to <= ports[1] && from <= to;
