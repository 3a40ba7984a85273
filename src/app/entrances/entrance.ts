import type { PortRoute } from './routes.ts';

/** One rule that a client has to satisfy. */
export interface AccessCondition {
  /** The rule's site or port, as `covey domain protect` takes it. Empty for the method `project`. */
  readonly rule: string;
  /** `project`: the app's proxy labels, CADDYFILE or HAPROXY decide. */
  readonly method: 'password' | 'sign-in' | 'addresses' | 'project';
  /** Addresses, networks and names of address lists. With credentials, a listed client needs none. */
  readonly from: readonly string[];
  /** True if a client needs both a listed address and the credentials. */
  readonly requiresBoth: boolean;
  /** Tells passwords apart. It leaves the peer only in an export. */
  readonly passwordHash?: string;
  /** For the method `project`, identifies its restrictions. Empty if they are unknown. */
  readonly digests?: readonly string[];
}

/** A way to reach a container's port, and who is admitted to it. */
export interface Entrance {
  /** `path`: a part of a site that has other conditions than the site. */
  readonly kind: 'site' | 'path' | 'port' | 'haproxy' | 'host-network' | 'link' | 'network';
  /**
   * The entrance as users name it: `HOST[/PATH]`, a port such as `5432`, `5000-5010` or `53/udp`,
   * `host-network`, the name of the linked app, or the name of the shared network.
   */
  readonly name: string;
  /** Empty for a site that leads to no container. */
  readonly service: string;
  /** The container's port, or the first of a range. 0 stands for every port of the service. */
  readonly port: number;
  /**
   * The clients that can connect. `node`: programs on the master. `apps`: the containers of the linked
   * app, or those on the shared network.
   */
  readonly clients: 'anyone' | 'node' | 'apps' | 'nobody';
  /** A client that can connect is admitted if it satisfies all of these. */
  readonly conditions: readonly AccessCondition[];
  /** For a site or a path. It covers the paths that start with `path`, unless a longer one does. */
  readonly site?: { readonly host: string; readonly path: string; readonly matchesSegments: boolean };
  /** For a port or a HAPROXY frontend. */
  readonly route?: PortRoute;
}
