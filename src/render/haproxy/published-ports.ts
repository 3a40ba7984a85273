// Selects the source address of the connections from HAProxy to a port in `ports`. Docker's gateway would
// make every client look like a neighbor of the container, which many servers trust.
import type { HaproxySettings } from './settings.ts';

/**
 * The source address of clients whose own address cannot be used. Its block was used for 6to4 relays and
 * is no longer assigned. Libraries treat the other unassigned blocks as private.
 */
export const SUBSTITUTE_CLIENT_ADDRESS = '192.88.99.99';

/** Returns the path of the map with the addresses of the nodes, and the networks of this node's containers. */
export const localNetworksMapPath = ({ domainMap }: Pick<HaproxySettings['paths'], 'domainMap'>): string =>
  domainMap.replace(/[^/]*$/, 'local-networks.map');

/** The lines that a backend has before its own options, and the option that each of its servers gets. */
export interface SourceLines {
  readonly rules: readonly string[];
  readonly serverOption?: string;
}

/** Returns the lines for the backend of a published port. */
export function publishedSourceLines(
  { isMaster, isProtected }: { isMaster: boolean; isProtected: boolean },
  { publishedSource, paths }: HaproxySettings,
): SourceLines {
  if (publishedSource === undefined) return { rules: [] };
  const substitute = `tcp-request content set-src ipv4(${SUBSTITUTE_CLIENT_ADDRESS}) if { src,map_ip(${localNetworksMapPath(paths)}) -m found }`;
  // Only this node can recognize its own containers, but the master needs their address for an allowlist.
  if (!isMaster) return { rules: isProtected ? [] : [substitute] };
  if (publishedSource === 'substitute')
    return { rules: [], serverOption: `source ${SUBSTITUTE_CLIENT_ADDRESS}` };
  // Containers are reached over IPv4.
  return { rules: [`${substitute} || { src -m sub : }`], serverOption: 'source 0.0.0.0 usesrc clientip' };
}
