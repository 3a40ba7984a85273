import { z } from 'zod';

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

/** The keys of a service that `withMembers` changes. */
export const memberServiceSchema = z.looseObject({
  environment: z.record(z.string(), z.unknown()).nullish(),
  extra_hosts: z.array(z.string()).nullish(),
});
type Service = z.output<typeof memberServiceSchema>;

/**
 * Adds the member's own node and the list of all nodes to the environment, and makes each node
 * reachable as `NODE.covey.internal`.
 */
export function withMembers<T extends Service>(service: T, { node, nodes, addresses }: MemberPlacement): T {
  const hosts = Object.entries(addresses).map(([name, address]) => `${name}${DOMAIN}:${address}`);
  return {
    ...service,
    environment: {
      ...service.environment,
      [NODE_VARIABLE]: node,
      [NODES_VARIABLE]: nodes.toSorted().join(','),
    },
    extra_hosts: [...(service.extra_hosts ?? []), ...hosts],
  };
}

/** Reverses `withMembers`. */
export function withoutMembers<T extends Service>({ environment, extra_hosts: hosts, ...rest }: T): T {
  const { [NODE_VARIABLE]: _, [NODES_VARIABLE]: __, ...others } = environment ?? {};
  const declared = hosts?.filter((host) => !host.split(/[=:]/, 1)[0]?.endsWith(DOMAIN));
  return {
    ...rest,
    ...(Object.keys(others).length > 0 && { environment: others }),
    ...(declared?.length && { extra_hosts: declared }),
  } as T;
}
