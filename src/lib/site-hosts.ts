/** Whether the URLs or host names cover more than one host. A wildcard stands for several. */
export function hasSeveralHosts(addresses: readonly string[]): boolean {
  const hosts = addresses.map((address) => address.replace(/^\w+:\/\/|(:\d+)?(\/.*)?$/g, ''));
  return new Set(hosts).size > 1 || hosts.some((host) => host.startsWith('*'));
}
