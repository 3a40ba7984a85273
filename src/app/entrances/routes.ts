// The ways in which a release lets clients reach its containers, before the app's rules are applied.
import { hash } from 'node:crypto';
import { z } from 'zod';

/** An address of a site with one of its upstreams. A site with several upstreams has a route for each. */
export const siteRouteSchema = z.looseObject({
  /** In lower case and without a port. It may start with `*.`. */
  host: z.string(),
  /** A prefix such as `/api`, without a trailing slash. Empty for the whole host. */
  path: z.string(),
  /** Empty if the site leads to no container of the app, as with a redirect. */
  service: z.string(),
  /** The container's port, or 0 without a service. */
  port: z.int(),
  /**
   * The paths that the project itself restricts, with proxy labels or in its CADDYFILE. They start at the
   * root of the host, and an empty one stands for the whole site.
   */
  restricted: z.array(z.string()),
  /** How Caddy connects to the port. Absent for plain HTTP/1.1. `other`: FastCGI, or another transport. */
  protocol: z.enum(['https', 'h2c', 'other']).optional(),
  /** The name that Caddy uses in its TLS handshake, if it is fixed. */
  server_name: z.string().optional(),
  /** True if the container is on the host network, so that the port is one of the node. */
  on_host: z.boolean().optional(),
  /** True if the port gets a request only after certain responses of another one. It may be unused. */
  is_fallback: z.boolean().optional(),
});
export type SiteRoute = z.output<typeof siteRouteSchema>;

/** Consecutive ports of the nodes that lead to consecutive ports of one container. */
const portRouteSchema = z.looseObject({
  /** `port`: an entry of `ports`. `haproxy`: a frontend in a handwritten HAPROXY. */
  kind: z.enum(['port', 'haproxy']),
  service: z.string(),
  protocol: z.string(),
  /** The first port on the nodes. 0 if Docker chooses it, or if the frontend is one of covey's own. */
  published: z.int(),
  /** The first port of the container. */
  target: z.int(),
  count: z.int(),
  /** True if all of the ports lead to `target`, as those of a `bind` with a range do. */
  has_one_target: z.boolean().optional(),
  /** `site`: the port is closed, because a domain leads to it. */
  reach: z.enum(['every-node', 'master', 'loopback', 'site', 'closed']),
  /** True if all of its clients pass through HAProxy, so that a rule for the port is enforced. */
  is_proxied: z.boolean(),
  /** True if the port or the image is that of a well-known database. */
  is_database: z.boolean(),
  /** True if a handwritten frontend restricts its clients itself. */
  is_restricted: z.boolean(),
  /** The name of its entry in the record's `haproxy`, if it has one. */
  entry: z.string().optional(),
  /** With `entry`: the port through which other nodes forward its clients. A rule for the port covers it too. */
  peer_port: z.int().optional(),
});
export type PortRoute = z.output<typeof portRouteSchema>;

/** A network that a service shares with containers outside the app, or the node's own network. */
const networkRouteSchema = z.looseObject({
  kind: z.enum(['network', 'host-network']),
  /** The Docker name of the network. Empty for the host network. */
  name: z.string(),
  service: z.string(),
});
export type NetworkRoute = z.output<typeof networkRouteSchema>;

/** One of the project's own restrictions. covey cannot evaluate it, but can tell that it has changed. */
export const restrictionSchema = z.looseObject({
  /** `HOST[/PATH]` in lower case, or the name of a HAPROXY entry after a colon. */
  at: z.string(),
  digest: z.string(),
});
export type Restriction = z.output<typeof restrictionSchema>;

/** @param content whatever decides which clients the restriction admits */
export const restrictionAt = (at: string, content: unknown): Restriction => ({
  at: at.toLowerCase(),
  digest: `sha256-${hash('sha256', JSON.stringify(content)).slice(0, 16)}`,
});

export const releaseRoutesSchema = z.looseObject({
  sites: z.array(siteRouteSchema),
  ports: z.array(portRouteSchema),
  networks: z.array(networkRouteSchema),
  /** Absent if there are none, or if they are unknown. */
  restrictions: z.array(restrictionSchema).optional(),
  /** The `hostname`s of the services that the proxies can reach, which Docker's DNS resolves for them too. */
  hostnames: z.array(z.string()).optional(),
  /** True if only the sites and HAProxy's ports are known, as for a release that 0.5.0 has deployed. */
  is_partial: z.boolean().optional(),
});
export type AppRoutes = z.output<typeof releaseRoutesSchema>;

/** Removes repeated routes, such as those of `http://HOST` and `https://HOST`. */
export const distinctRoutes = <Route>(routes: readonly Route[]): Route[] => [
  ...new Map(routes.map((route) => [JSON.stringify(route), route])).values(),
];
