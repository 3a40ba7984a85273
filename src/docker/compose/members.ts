import { extraHostsOf, type ProjectService } from '../../app/compose/model.ts';

/** The placement of the members of majority-based services, from the view of one node. */
export interface MemberPlacement {
  services: readonly string[];
  node: string;
  /** All nodes that run a member. */
  nodes: readonly string[];
  /** Node -> IP address, for the nodes that are registered in Consul. */
  addresses: Readonly<Record<string, string>>;
}

/** The variables and the host name suffix that such a service gets in the pinned file. */
const NODE_VARIABLE = 'COVEY_NODE';
const NODES_VARIABLE = 'COVEY_NODES';
const DOMAIN = '.covey.internal';

/**
 * Adds the member's own node and the list of all nodes to the environment, and makes each node
 * reachable as `NODE.covey.internal`.
 */
export function withMembers(
  service: ProjectService,
  { node, nodes, addresses }: MemberPlacement,
): ProjectService {
  const hosts = Object.entries(addresses).map(([name, address]) => `${name}${DOMAIN}:${address}`);
  return {
    ...service,
    environment: {
      ...service.environment,
      [NODE_VARIABLE]: node,
      [NODES_VARIABLE]: nodes.toSorted().join(','),
    },
    extra_hosts: [...extraHostsOf(service), ...hosts],
  };
}

/** Reverses `withMembers`. */
export function withoutMembers(service: ProjectService): ProjectService {
  const { environment, extra_hosts: _hosts, ...rest } = service;
  const { [NODE_VARIABLE]: _, [NODES_VARIABLE]: __, ...others } = environment ?? {};
  const declared = extraHostsOf(service).filter((host) => !host.split(/[=:]/, 1)[0]?.endsWith(DOMAIN));
  return {
    ...rest,
    ...(Object.keys(others).length > 0 && { environment: others }),
    ...(declared.length > 0 && { extra_hosts: declared }),
  };
}
