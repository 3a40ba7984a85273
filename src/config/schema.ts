import type { z } from 'zod';
import { logLevels } from '../lib/logger.ts';
import {
  address,
  choice,
  count,
  duration,
  durationOrOff,
  flag,
  group,
  name,
  networks,
  path,
  port,
  rate,
  rolesOfGroups,
  sites,
  text,
  webhooks,
} from './kinds.ts';

/** The default certificate directory. */
export const tlsDir = '/etc/covey/tls';

/** The default directory of the peer's state files. */
export const stateDir = '/var/lib/covey';

/**
 * Returns the path of the node's renewed certificate. It is in the state directory because the peer
 * cannot write to the certificate directory.
 */
export const renewedIn = (state: string): string => `${state}/tls/node.pem`;

/** The default name of the volume driver in compose files. */
export const defaultDriver = 'anybox/buttervolume:latest';

/** The comments below are for operators: docs/reference/settings.md is generated from them. */
export const schema = group({
  /**
   * Name of the node. It must match the name in Consul and in the node's certificate. Default: the
   * host name.
   */
  node: name(),
  /**
   * IP address of the node. It must match the address that Consul advertises. Default: the address
   * that Consul advertises.
   */
  address: address().optional(),
  /** Network interface whose first address is used if `address` is not set. */
  interface: text('the name of a network interface').optional(),
  listen: group({
    /** Address on which the gRPC API listens. Default: all addresses. */
    host: address().optional(),
    /** Port of the gRPC API. It must be the same on every node. */
    port: port().default(7700),
  }).prefault({}),
  /**
   * Serves the API in plaintext on all addresses, without authentication or roles. Turns
   * `tls.enabled` off.
   */
  insecure: flag().default(false),
  tls: group({
    /**
     * If `false`, the API is served in plaintext on loopback only, so other peers cannot connect.
     */
    enabled: flag().default(true),
    /** Certificate file of the cluster's CA. */
    ca: path().default(`${tlsDir}/ca.pem`),
    /** Certificate file of the peer. */
    cert: path().default(`${tlsDir}/node.pem`),
    /** Private key file of the peer. */
    key: path().default(`${tlsDir}/node.key`),
  }).prefault({}),
  consul: group({
    /** Host of the local Consul agent's HTTP API. */
    host: text('a host name or an IP address').default('127.0.0.1'),
    /** Port of the local Consul agent's HTTP API. */
    port: port().default(8500),
    /** Consul ACL token. Default: the contents of `consul.tokenFile`, if that file exists. */
    token: text('a token').optional(),
    /**
     * File that contains the Consul ACL token. `install.sh` writes it if Consul requires a token.
     */
    tokenFile: path().default('/etc/covey/consul/token'),
  }).prefault({}),
  docker: group({
    /** Path of the Docker socket. */
    socket: path().default('/var/run/docker.sock'),
    /** Directory that contains Docker's `config.json` with the registry credentials. */
    config: path().default('/etc/covey/docker'),
  }).prefault({}),
  driver: group({
    /** Name of the volume driver in compose files. The variable `BTRFSDRIVER` also sets it. */
    name: text('the name of a volume driver, such as anybox/buttervolume:latest', /^[\w][\w./:-]*$/).default(
      defaultDriver,
    ),
    /** Directory in which Docker searches for the volume driver's socket. */
    pluginDir: path().default('/run/docker/plugins'),
  }).prefault({}),
  /** The volume store: the BTRFS directory that contains volumes and snapshots. */
  store: path().default('/var/lib/buttervolume'),
  /**
   * Directory of the releases. It must have the same path on the host and in the peer's container.
   */
  deploy: path().default('/deploy'),
  /** Directory of the peer's state files. The proxies' containers mount the default path. */
  state: path().default(stateDir),
  /** Directory of the proxies' sockets. The proxies' containers mount the default path. */
  run: path().default('/run/covey'),
  git: group({
    /** Directory that contains `known_hosts` and, for private repositories, the SSH key `id`. */
    ssh: path().default('/etc/covey/ssh'),
  }).prefault({}),
  /** Issuer of site certificates: `acme`, or `internal` for Caddy's own CA. */
  certificates: choice(['acme', 'internal']).default('acme'),
  acme: group({
    /** Email address of the ACME account. */
    email: text('an email address', /^\S+@\S+$/).optional(),
    /** URL of the ACME directory. Default: Caddy's default issuers. */
    ca: text('an http:// or https:// URL', /^https?:\/\/\S+$/).optional(),
    /**
     * PEM file with the root CA of the ACME server's TLS certificate. It must be in
     * `/etc/covey/acme`.
     */
    caRoot: path().optional(),
  }).prefault({}),
  /** Name of the HAProxy container. */
  haproxyContainer: name().default('covey-haproxy'),
  /** Name of the Caddy container. */
  caddyContainer: name().default('covey-caddy'),
  /**
   * Directory in which Caddy stores certificates. It must be the volume that the Caddy container
   * uses.
   */
  caddyStorage: path().default('/data/caddy'),
  /**
   * Name of the Consul container, which `covey leave` removes. The container does not have to
   * exist.
   */
  consulContainer: name().default('covey-consul'),
  containerLogs: group({
    /**
     * Size at which a container's log is rotated (suffix `k`, `m` or `g`), for services without
     * `logging` in the compose file. `off` leaves the size and the number of files to Docker.
     */
    maxSize: text('a size such as 10m, or off', /^(off|[1-9]\d*[kmg])$/).default('10m'),
    /** Number of log files to retain for each container. */
    maxFile: count().default(3),
  }).prefault({}),
  health: group({
    /** Maximum time for a release to become ready, unless its health checks allow more. */
    timeout: duration().prefault('3m'),
    /**
     * Time for which a new service without a health check or a site must run without a restart to
     * be considered ready.
     */
    steady: duration().prefault('2s'),
  }).prefault({}),
  cutover: group({
    /**
     * Maximum time that a request is held while an operation has its app stopped. `off` disables
     * request holding.
     */
    hold: durationOrOff().prefault('30s'),
    /**
     * Maximum time for in-flight requests to finish before their app is stopped. `off` stops the
     * app immediately.
     */
    drain: durationOrOff().prefault('5s'),
    /**
     * Maximum number of held requests for each app, and of held connections for each of the app's
     * own ports.
     */
    queue: count(100_000).default(1_000),
  }).prefault({}),
  edge: group({
    /**
     * Addresses and networks (CIDR) of CDNs and load balancers that are trusted to send the
     * client's address in `X-Forwarded-For`. The header is not trusted from any other source.
     */
    trusted: networks().prefault([]),
    /**
     * Addresses and networks (CIDR) of load balancers that send the client's address with the PROXY
     * protocol, on ports 80 and 443.
     */
    proxyProtocol: networks().prefault([]),
    /** Maximum time that existing connections stay open after HAProxy reloads its configuration. */
    linger: duration().prefault('1440m'),
    /**
     * Maximum number of old HAProxy processes that keep serving connections after reloads. Above
     * this number, the oldest one is stopped.
     */
    processes: count(5_000).default(200),
  }).prefault({}),
  transfer: group({
    /**
     * Bandwidth limit in bytes per second for all transfers to other nodes together, such as
     * `500k`, `40m` or `1g`. `off` means unlimited.
     */
    rate: rate().prefault('off'),
  }).prefault({}),
  metrics: group({
    /** Serves the endpoints `/metrics`, `/healthz` and `/readyz`. */
    enabled: flag().default(true),
    /**
     * Address of the metrics endpoints. They use HTTP on loopback. On other addresses, they use
     * HTTPS and require a certificate from the cluster's CA.
     */
    host: address().default('127.0.0.1'),
    /** Port of the metrics endpoints. */
    port: port().default(7702),
  }).prefault({}),
  /** Handles Consul events that request a deploy, destroy or migration. */
  events: flag().default(true),
  login: group({
    /** URL of the OpenID Connect provider for single sign-on to the web UI. */
    issuer: text('an https:// URL', /^https:\/\/[^\s/]+\S*$/)
      .refine(URL.canParse, { error: 'an https:// URL' })
      .optional(),
    /** covey's client ID at the provider. */
    client: text('a client ID').optional(),
    /** covey's client secret at the provider. */
    secret: text('a secret').optional(),
    /** File that contains the client secret, as an alternative to `login.secret`. */
    secretFile: path().optional(),
    /**
     * URLs at which users open the web UI. The provider redirects to `/signed-in` on these sites.
     */
    sites: sites().prefault([]),
    /** Scopes to request from the provider, separated by spaces. */
    scopes: text('scopes separated by spaces').default('openid profile email'),
    /** Claim that contains the user name. */
    user: text('the name of a claim').default('preferred_username'),
    /**
     * Required domain of user names in the form `NAME@DOMAIN`. It is removed from the name, and
     * names in other domains are rejected.
     */
    domain: text('a domain such as example.com', /^[^\s@]+$/).optional(),
    /**
     * With `user: email`, accepts addresses that the provider has not verified. Default: `false`.
     */
    allowUnverifiedEmail: flag().optional(),
    /** Claim that contains the user's groups. */
    groups: text('the name of a claim').default('groups'),
    /** Maps groups to roles, for people who have no covey user. The group `*` matches everyone. */
    roles: rolesOfGroups().prefault({}),
    /** Lifetime of a sign-in session. */
    session: duration().prefault('720m'),
    /**
     * PEM file with the CA of the provider's TLS certificate. Default: the CAs that Node.js trusts.
     */
    ca: path().optional(),
  })
    .refine(({ issuer, client, sites }) => !issuer || (client && sites.length > 0), {
      error: '`client` and `sites` if `issuer` is set',
    })
    .refine(({ secret, secretFile }) => secret === undefined || secretFile === undefined, {
      error: 'either `secret` or `secretFile`, but not both',
    })
    .prefault({}),
  /** List of webhooks that receive cluster events. In the environment variable, use JSON. */
  webhooks: webhooks().prefault([]),
  log: group({
    /** Log level: `silent`, `fatal`, `error`, `warn`, `info`, `debug` or `trace`. */
    level: choice(logLevels).default('info'),
  }).prefault({}),
});

/** Settings of a peer, validated and frozen. */
export type Config = z.output<typeof schema>;
