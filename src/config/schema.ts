import type { z } from 'zod';
import { logLevels } from '../lib/logger.ts';
import { DEFAULT_PROXY_RANGE } from '../lib/node-ports.ts';
import { DEFAULT_STATE_DIR, DEFAULT_TLS_DIR } from './default-paths.ts';
import {
  addressesSetting,
  addressSetting,
  choiceSetting,
  countSetting,
  durationOrOffSetting,
  durationSetting,
  flagSetting,
  groupRolesSetting,
  longDurationOrOffSetting,
  nameServersSetting,
  nameSetting,
  networksSetting,
  pathSetting,
  portSetting,
  rateSetting,
  settingsGroup,
  sitesSetting,
  sizeOrOffSetting,
  subnetRangeSetting,
  textSetting,
  webhooksSetting,
} from './setting-types.ts';

/** The default name of the volume driver in compose files. */
export const defaultDriver = 'anybox/buttervolume:latest';

/** The comments below are for operators: docs/reference/settings.md is generated from them. */
export const configSchema = settingsGroup({
  /**
   * Name of the node. It must match the name in Consul and in the node's certificate. Default: the
   * host name.
   */
  node: nameSetting(),
  /**
   * IP address of the node. It must match the address that Consul advertises. Default: the address
   * that Consul advertises.
   */
  address: addressSetting().optional(),
  /** Network interface whose first address is used if `address` is not set. */
  interface: textSetting('the name of a network interface').optional(),
  /**
   * IPv4 and IPv6 addresses at which clients reach the node, for the records of `covey cluster dns`. If the
   * list is empty, the node's address in the cluster is used.
   */
  publicAddresses: addressesSetting().prefault([]),
  /** If `true`, the node only votes in Consul. It receives no apps, replicas or services. */
  witness: flagSetting().default(false),
  /**
   * Name of the group of nodes that can fail together, such as a rack or a data center. covey places
   * an app's master and replica in different zones if possible.
   */
  zone: nameSetting().optional(),
  listen: settingsGroup({
    /** Address on which the gRPC API listens. Default: all addresses. */
    host: addressSetting().optional(),
    /** Port of the gRPC API. It must be the same on every node. */
    port: portSetting().default(7700),
  }).prefault({}),
  /**
   * Serves the API in plaintext on all addresses, without authentication or roles. Turns
   * `tls.enabled` off.
   */
  insecure: flagSetting().default(false),
  tls: settingsGroup({
    /**
     * If `false`, the API is served in plaintext on loopback only, so other peers cannot connect.
     */
    enabled: flagSetting().default(true),
    /** Certificate file of the cluster's CA. */
    ca: pathSetting().default(`${DEFAULT_TLS_DIR}/ca.pem`),
    /** Certificate file of the peer. */
    cert: pathSetting().default(`${DEFAULT_TLS_DIR}/node.pem`),
    /** Private key file of the peer. */
    key: pathSetting().default(`${DEFAULT_TLS_DIR}/node.key`),
  }).prefault({}),
  consul: settingsGroup({
    /** Host of the local Consul agent's HTTP API. */
    host: textSetting('a host name or an IP address').default('127.0.0.1'),
    /** Port of the local Consul agent's HTTP API. */
    port: portSetting().default(8500),
    /** Consul ACL token. Default: the contents of `consul.tokenFile`, if that file exists. */
    token: textSetting('a token').optional(),
    /**
     * File that contains the Consul ACL token. `install.sh` writes it if Consul requires a token.
     */
    tokenFile: pathSetting().default('/etc/covey/consul/token'),
    /**
     * The Consul agent's data directory, as mounted in the peer's container. Without it, covey
     * neither changes the agent's role nor recovers the cluster.
     */
    dataDir: pathSetting().default('/consul/data'),
    /**
     * In a cluster of more than five nodes, how long a Consul voter must be down before another
     * node replaces it. Use the same value on all nodes.
     */
    replaceVoterAfter: durationSetting().prefault('5m'),
  }).prefault({}),
  docker: settingsGroup({
    /** Path of the Docker socket. */
    socket: pathSetting().default('/var/run/docker.sock'),
    /** Directory that contains Docker's `config.json` with the registry credentials. */
    config: pathSetting().default('/etc/covey/docker'),
  }).prefault({}),
  driver: settingsGroup({
    /** Name of the volume driver in compose files. The variable `BTRFSDRIVER` also sets it. */
    name: textSetting(
      'the name of a volume driver, such as anybox/buttervolume:latest',
      /^[\w][\w./:-]*$/,
    ).default(defaultDriver),
    /** Directory in which Docker searches for the volume driver's socket. */
    pluginDir: pathSetting().default('/run/docker/plugins'),
  }).prefault({}),
  /** The volume store: the BTRFS directory that contains volumes and snapshots. */
  store: pathSetting().default('/var/lib/buttervolume'),
  /**
   * Directory of the releases. It must have the same path on the host and in the peer's container.
   */
  deploy: pathSetting().default('/deploy'),
  /** Directory of the peer's state files. The proxies' containers mount the default path. */
  state: pathSetting().default(DEFAULT_STATE_DIR),
  /** Directory of the proxies' sockets. The proxies' containers mount the default path. */
  run: pathSetting().default('/run/covey'),
  git: settingsGroup({
    /** Directory that contains `known_hosts` and, for private repositories, the SSH key `id`. */
    ssh: pathSetting().default('/etc/covey/ssh'),
  }).prefault({}),
  /** Issuer of site certificates: `acme`, or `internal` for Caddy's own CA. */
  certificates: choiceSetting(['acme', 'internal']).default('acme'),
  acme: settingsGroup({
    /** Email address of the ACME account. */
    email: textSetting('an email address', /^\S+@\S+$/).optional(),
    /** URL of the ACME directory. Default: Caddy's default issuers. */
    ca: textSetting('an http:// or https:// URL', /^https?:\/\/\S+$/).optional(),
    /**
     * PEM file with the root CA of the ACME server's TLS certificate. It must be in
     * `/etc/covey/acme`.
     */
    caRoot: pathSetting().optional(),
    /**
     * Authoritative DNS servers that must return a site's addresses, or the challenge of a wildcard
     * certificate, before the CA validates it, as `IP` or `IP:PORT`. If empty, covey queries the zone's name servers.
     */
    nameServers: nameServersSetting().default([]),
  }).prefault({}),
  /** Name of the HAProxy container. */
  haproxyContainer: nameSetting().default('covey-haproxy'),
  /** Name of the Caddy container. */
  caddyContainer: nameSetting().default('covey-caddy'),
  /**
   * IPv4 range from which each app with settings gets the /26 that it shares with Caddy. Apps can trust
   * this range as their proxy. Use the same range on all nodes. Existing networks keep their subnets.
   */
  proxyNetworks: subnetRangeSetting().default(DEFAULT_PROXY_RANGE),
  /**
   * Directory in which Caddy stores certificates. It must be the volume that the Caddy container
   * uses.
   */
  caddyStorage: pathSetting().default('/data/caddy'),
  /**
   * Name of the Consul container, which `covey node leave` removes. The container does not have to
   * exist.
   */
  consulContainer: nameSetting().default('covey-consul'),
  containerLogs: settingsGroup({
    /**
     * Size at which a container's log is rotated (suffix `k`, `m` or `g`), for services without
     * `logging` in the compose file. `off` leaves the size and the number of files to Docker.
     */
    maxSize: textSetting('a size such as 10m, or off', /^(off|[1-9]\d*[kmg])$/).default('10m'),
    /** Number of log files to retain for each container. */
    maxFile: countSetting().default(3),
  }).prefault({}),
  disks: settingsGroup({
    /**
     * Size to which Docker's build cache is reduced every hour, such as `500m` or `10g`. `auto` is
     * 10 % of Docker's disk, up to 20 GiB. `off` leaves the cache to Docker.
     */
    buildCache: textSetting('a size such as 10g, auto or off', /^(auto|off|[1-9]\d{0,5}[mg])$/).default(
      'auto',
    ),
    /** How long an image that covey has pulled or built must be unused before it is removed, or `off`. */
    unusedImageAge: longDurationOrOffSetting().prefault('3d'),
    /** Time between two BTRFS scrubs of the volume store, in hours or days, or `off`. */
    scrubInterval: longDurationOrOffSetting().prefault('30d'),
    /** Read limit of a scrub in bytes per second for each device. `off` means unlimited. */
    scrubRate: rateSetting().prefault('30m'),
    /** How often the volume store is balanced if it is short of unallocated space, or `off`. */
    balanceInterval: longDurationOrOffSetting().prefault('1d'),
  }).prefault({}),
  health: settingsGroup({
    /** Maximum time for a release to become ready, unless its health checks allow more. */
    timeout: durationSetting().prefault('3m'),
    /**
     * Time for which a new service without a health check or a site must run without a restart to
     * be considered ready.
     */
    steady: durationSetting().prefault('2s'),
    /**
     * Time between two checks of a healthy site, at least `1s`. `off` disables site monitoring on
     * the node.
     */
    siteInterval: durationOrOffSetting()
      .refine((ms) => ms === 0 || ms >= 1_000, { error: 'at least 1s, or off' })
      .prefault('30s'),
  }).prefault({}),
  cutover: settingsGroup({
    /**
     * Maximum time that a request is held while an operation has its app stopped. `off` disables
     * request holding.
     */
    hold: durationOrOffSetting().prefault('30s'),
    /**
     * Maximum time for in-flight requests to finish before their app is stopped. `off` stops the
     * app immediately.
     */
    drain: durationOrOffSetting().prefault('5s'),
    /**
     * Maximum number of held requests for each app, and of held connections for each of the app's
     * own ports.
     */
    queue: countSetting(100_000).default(1_000),
  }).prefault({}),
  edge: settingsGroup({
    /**
     * Addresses and networks (CIDR) of CDNs and load balancers that are trusted to send the
     * client's address in `X-Forwarded-For` and its scheme in `X-Forwarded-Proto`. These headers are
     * not trusted from any other source.
     */
    trusted: networksSetting().prefault([]),
    /**
     * Addresses and networks (CIDR) of load balancers that send the client's address with the PROXY
     * protocol, on ports 80 and 443.
     */
    proxyProtocol: networksSetting().prefault([]),
    /** Maximum time that existing connections stay open after HAProxy reloads its configuration. */
    linger: durationSetting().prefault('1440m'),
    /**
     * Maximum number of old HAProxy processes that keep serving connections after reloads. Above
     * this number, the oldest one is stopped.
     */
    processes: countSetting(5_000).default(200),
  }).prefault({}),
  replicas: settingsGroup({
    /**
     * How long the replica of one of this node's apps must be down before covey creates a new replica
     * on another node. With `off`, only an app without a replica gets a new replica.
     */
    rebuildAfter: durationOrOffSetting().prefault('45s'),
    /** Number of replicas that the cluster rebuilds at a time. Use the same value on all nodes. */
    concurrency: countSetting(50).default(3),
    /**
     * Bytes per day that replicating right after a write may cost for each of this node's apps, on the
     * disks of both nodes together. With `off`, only the interval applies.
     */
    dailyBudget: sizeOrOffSetting().prefault('20g'),
  }).prefault({}),
  transfer: settingsGroup({
    /**
     * Bandwidth limit in bytes per second for all transfers to other nodes together, such as
     * `500k`, `40m` or `1g`. `off` means unlimited.
     */
    rate: rateSetting().prefault('off'),
  }).prefault({}),
  metrics: settingsGroup({
    /** Serves the endpoints `/metrics`, `/healthz` and `/readyz`. */
    enabled: flagSetting().default(true),
    /**
     * Address of the metrics endpoints. They use HTTP on loopback. On other addresses, they use
     * HTTPS and require a certificate from the cluster's CA.
     */
    host: addressSetting().default('127.0.0.1'),
    /** Port of the metrics endpoints. */
    port: portSetting().default(7702),
  }).prefault({}),
  /** Handles Consul events that request a deploy, destroy or migration. */
  events: flagSetting().default(true),
  login: settingsGroup({
    /** URL of the OpenID Connect provider for single sign-on to the web UI. */
    issuer: textSetting('an https:// URL', /^https:\/\/[^\s/]+\S*$/)
      .refine(URL.canParse, { error: 'an https:// URL' })
      .optional(),
    /** covey's client ID at the provider. */
    client: textSetting('a client ID').optional(),
    /** covey's client secret at the provider. */
    secret: textSetting('a secret').optional(),
    /** File that contains the client secret, as an alternative to `login.secret`. */
    secretFile: pathSetting().optional(),
    /**
     * URLs at which users open the web UI. The provider redirects to `/signed-in` on these sites.
     * Notifications link to the first.
     */
    sites: sitesSetting().prefault([]),
    /** Scopes to request from the provider, separated by spaces. */
    scopes: textSetting('scopes separated by spaces').default('openid profile email'),
    /** Claim that contains the user name. */
    user: textSetting('the name of a claim').default('preferred_username'),
    /**
     * Required domain of user names in the form `NAME@DOMAIN`. It is removed from the name, and
     * names in other domains are rejected.
     */
    domain: textSetting('a domain such as example.com', /^[^\s@]+$/).optional(),
    /**
     * With `user: email`, accepts addresses that the provider has not verified. Default: `false`.
     */
    allowUnverifiedEmail: flagSetting().optional(),
    /** Claim that contains the user's groups. */
    groups: textSetting('the name of a claim').default('groups'),
    /** Maps groups to roles or to lists of sites, for people who have no covey user. The group `*` matches everyone. */
    roles: groupRolesSetting().prefault({}),
    /** Lifetime of a sign-in session. */
    session: durationSetting().prefault('720m'),
    /**
     * PEM file with the CA of the provider's TLS certificate. Default: the CAs that Node.js trusts.
     */
    ca: pathSetting().optional(),
  })
    .refine(({ issuer, client, sites }) => !issuer || (client && sites.length > 0), {
      error: '`client` and `sites` if `issuer` is set',
    })
    .refine(({ secret, secretFile }) => secret === undefined || secretFile === undefined, {
      error: 'either `secret` or `secretFile`, but not both',
    })
    .prefault({}),
  /** Webhooks and mail servers that receive cluster events. In the environment variable, use JSON. */
  webhooks: webhooksSetting().prefault([]),
  log: settingsGroup({
    /** Log level: `silent`, `fatal`, `error`, `warn`, `info`, `debug` or `trace`. */
    level: choiceSetting(logLevels).default('info'),
  }).prefault({}),
});

/** Settings of a peer, validated and frozen. */
export type Config = z.output<typeof configSchema>;
