import type { AddressLists } from '../client-addresses.ts';

/**
 * The secret by which the nodes' HAProxies authenticate each other without TLS. It consists of
 * letters and digits.
 */
export interface ProxyNodeSecret {
  readonly secret: string;
  /** True once all nodes send the secret. Connections without it are then rejected. */
  readonly isRequired: boolean;
}

/** Mutual TLS between the nodes' HAProxies, as seen from one node. */
export interface HaproxyNodeTls {
  /** Identifies the content of the certificate files. */
  readonly digest: string;
  readonly self: { readonly name: string; readonly address: string };
  /** The other nodes that accept TLS from this one. */
  readonly nodes: readonly { readonly name: string; readonly address: string }[];
  /** True once all nodes encrypt to this one. The node secret is then no longer accepted. */
  readonly isRequired: boolean;
}

/** The addresses, paths, ports and limits that HAProxy uses on a node. */
export interface HaproxySettings {
  /** The `address:port` at which the peer resolves container names. */
  readonly nameserver: string;
  /**
   * After a reload, an old process serves its connections for at most `time`, in HAProxy's duration
   * format. If there are more than `processes` old processes, the oldest is stopped early and its
   * connections are closed.
   */
  readonly linger: { readonly time: string; readonly processes: number };
  /**
   * Whether the host has IPv6. Without it, HAProxy cannot start if a line binds an IPv6 address.
   */
  readonly ipv6: boolean;
  /**
   * The addresses and networks (CIDR) that are trusted to report the client's address: `trusted` in
   * `X-Forwarded-For`, and `proxyProtocol` with the PROXY protocol.
   */
  readonly trusted: readonly string[];
  readonly proxyProtocol: readonly string[];
  readonly addressLists?: AddressLists | undefined;
  /**
   * The secret that authenticates other nodes until TLS is required. If absent, every connection to
   * the node ports is trusted until then.
   */
  readonly proof?: ProxyNodeSecret | undefined;
  /** Absent if the node has no certificate. */
  readonly nodeTls?: HaproxyNodeTls | undefined;
  /** The other nodes that run version 0.5.0. They have no channels without encryption. */
  readonly olderNodes?: readonly string[] | undefined;
  /**
   * The source addresses that this node's kernel can route back from the container of a published port:
   * those of all clients, or only `SUBSTITUTE_CLIENT_ADDRESS`. If absent, the source is Docker's gateway.
   */
  readonly publishedSource?: 'client' | 'substitute' | undefined;
  readonly ports: {
    readonly http: number;
    readonly https: number;
    readonly peerHttp: number;
    readonly peerHttps: number;
  };
  /** The `address:port` at which the peer responds whether held requests may continue. */
  readonly questions: string;
  /**
   * The loopback port through which held connections to apps' own ports continue. It is open only
   * after a cutover.
   */
  readonly exits: { readonly port: number };
  readonly paths: {
    readonly domainMap: string;
    readonly serverState: string;
    /** The socket of the runtime API. */
    readonly socket: string;
    /** Symlinks to the sockets on which Caddy's current configuration accepts clients. */
    readonly caddyHttp: string;
    readonly caddyHttps: string;
    /**
     * The directory of the sockets for held requests. It has the same path for HAProxy and Caddy.
     */
    readonly run: string;
  };
  /**
   * The limits during a cutover: how long a request is held, and how many are held per app for each
   * scheme and each port.
   */
  readonly hold: { readonly seconds: number; readonly queue: number };
}

/** The settings of a node that was set up by `docker-compose.yml`. */
export const haproxyDefaults: HaproxySettings = {
  nameserver: '127.0.0.1:7753',
  linger: { time: '24h', processes: 200 },
  ipv6: false,
  trusted: [],
  proxyProtocol: [],
  ports: { http: 80, https: 443, peerHttp: 1080, peerHttps: 1443 },
  questions: '127.0.0.1:7755',
  exits: { port: 7756 },
  paths: {
    domainMap: '/var/lib/covey/haproxy/domains.map',
    serverState: '/var/lib/covey/haproxy/server-state',
    socket: '/run/covey/haproxy.sock',
    caddyHttp: '/var/lib/covey/haproxy/caddy-http.sock',
    caddyHttps: '/var/lib/covey/haproxy/caddy-https.sock',
    run: '/run/covey',
  },
  hold: { seconds: 30, queue: 1_000 },
};
