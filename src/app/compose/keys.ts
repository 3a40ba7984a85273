// The one table of Compose keys. It has every key that the nodes' Compose accepts, and specifies what
// tenants, templates and isolated copies may do with it. `key-uses.ts` explains the columns.
import type { KeyTrait, KeyUse } from './key-uses.ts';

/** The version of Compose in the peer's image. Review the table when it changes. */
export const NODE_COMPOSE = '2.40';

type Rows = Readonly<Record<string, KeyUse>>;

export const NO_PRIVILEGES = {
  deny: 'Remove it. The default privileges are enough for most programs. Contact a cluster admin if your app needs more.',
};
export const ISOLATED = { deny: 'Remove it. A container can access only its own processes and files.' };
export const IN_REPOSITORY = { deny: 'Use `file` with a file in the repository.' };
const OTHER_LIMITS = { deny: 'Remove it, and set `cpus` and `mem_limit` instead.' };
const PLAIN_BUILD = {
  deny: 'Remove it. A build can use only the repository and the files that its Dockerfile downloads.',
};
const REMOVE = { deny: 'Remove it.' };

const FIXED_ADDRESS = { omit: 'the live app has that address' } as const;
export const HOST_ACCESS = { reject: 'gives access to the node or to other containers' };
const SHARED = { reject: 'runs outside the preview and is shared with the live app' };
const LIVE_DATA = { reject: 'may fetch live data' };

/** A temporary copy does not use `copy` outside of `services`: `createIsolatedCopy` defines its resources. */
const PROJECT = {
  configs: { tenant: 'check', template: 'check', copy: 'check' },
  include: { tenant: 'resolved', template: 'access', copy: 'unlisted' },
  models: { tenant: 'unlisted', template: 'access', copy: 'unlisted' },
  name: { tenant: 'allow', template: 'allow', copy: 'keep' },
  networks: { tenant: 'check', template: 'check', copy: 'check' },
  secrets: { tenant: 'check', template: 'check', copy: 'check' },
  services: { tenant: 'check', template: 'check', copy: 'check' },
  version: { tenant: 'resolved', template: 'allow', copy: 'keep' },
  volumes: { tenant: 'check', template: 'check', copy: 'check' },
} as const satisfies Rows;

const SERVICE = {
  annotations: {
    tenant: NO_PRIVILEGES,
    template: 'as-tenant',
    copy: 'node',
    engine: { version: '24', api: 43 },
  },
  attach: { tenant: 'allow', template: 'allow', copy: 'keep', traits: ['no-restart'] },
  blkio_config: { tenant: OTHER_LIMITS, template: 'allow', copy: 'node' },
  build: {
    tenant: 'check',
    template: 'check',
    copy: 'check',
    traits: ['no-restart', 'not-one-off', 'not-temporary'],
  },
  cap_add: { tenant: NO_PRIVILEGES, template: 'as-tenant', copy: 'check', traits: ['readable'] },
  cap_drop: { tenant: 'allow', template: 'allow', copy: 'keep', traits: ['readable'] },
  cgroup: { tenant: 'check', template: 'as-tenant', copy: 'check' },
  cgroup_parent: { tenant: ISOLATED, template: 'as-tenant', copy: 'node' },
  command: { tenant: 'allow', template: 'allow', copy: 'rename' },
  configs: { tenant: 'check', template: 'allow', copy: 'keep', traits: ['readable'] },
  container_name: {
    tenant: { deny: 'Remove it. Services reach each other by their service names.' },
    template: 'check',
    copy: 'omit',
    traits: ['not-one-off', 'readable'],
  },
  cpu_count: { tenant: OTHER_LIMITS, template: 'allow', copy: 'keep' },
  cpu_percent: { tenant: OTHER_LIMITS, template: 'allow', copy: 'keep' },
  cpu_period: { tenant: OTHER_LIMITS, template: 'allow', copy: 'keep' },
  cpu_quota: { tenant: OTHER_LIMITS, template: 'allow', copy: 'keep' },
  cpu_rt_period: { tenant: OTHER_LIMITS, template: 'allow', copy: 'node' },
  cpu_rt_runtime: { tenant: OTHER_LIMITS, template: 'allow', copy: 'node' },
  cpu_shares: { tenant: OTHER_LIMITS, template: 'allow', copy: 'keep' },
  cpus: { tenant: 'check', template: 'allow', copy: 'keep', traits: ['readable'] },
  cpuset: { tenant: OTHER_LIMITS, template: 'allow', copy: 'node' },
  credential_spec: { tenant: NO_PRIVILEGES, template: 'as-tenant', copy: HOST_ACCESS },
  depends_on: { tenant: 'allow', template: 'allow', copy: 'keep', traits: ['not-one-off', 'readable'] },
  deploy: { tenant: 'check', template: 'check', copy: 'check', traits: ['not-temporary'] },
  develop: { tenant: 'allow', template: 'allow', copy: 'keep', traits: ['no-restart', 'not-temporary'] },
  device_cgroup_rules: { tenant: NO_PRIVILEGES, template: 'as-tenant', copy: HOST_ACCESS },
  devices: { tenant: NO_PRIVILEGES, template: 'as-tenant', copy: HOST_ACCESS },
  dns: { tenant: REMOVE, template: 'allow', copy: 'check' },
  dns_opt: { tenant: REMOVE, template: 'allow', copy: 'keep' },
  dns_search: {
    tenant: REMOVE,
    template: 'allow',
    copy: { omit: 'short names could resolve to live hosts' },
  },
  domainname: { tenant: REMOVE, template: 'allow', copy: 'keep' },
  entrypoint: { tenant: 'allow', template: 'allow', copy: 'rename' },
  // `scanComposeFiles` checks the files of `env_file`, `extends` and `label_file` before Compose reads them.
  env_file: { tenant: 'allow', template: 'check', copy: 'keep', traits: ['readable'] },
  // `routeFaults` checks the variables with routes.
  environment: { tenant: 'allow', template: 'check', copy: 'rename' },
  expose: { tenant: 'allow', template: 'allow', copy: 'keep', traits: ['readable'] },
  extends: { tenant: 'allow', template: 'check', copy: 'keep', traits: ['not-temporary'] },
  external_links: {
    tenant: { deny: 'Remove it. Only services of the same app can reach each other by name.' },
    template: 'as-tenant',
    copy: { omit: 'it links to containers outside the preview' },
    traits: ['readable'],
  },
  extra_hosts: { tenant: 'check', template: 'allow', copy: 'check', traits: ['filters-catalog'] },
  gpus: { tenant: NO_PRIVILEGES, template: 'as-tenant', copy: 'node' },
  group_add: { tenant: 'check', template: 'allow', copy: 'keep', traits: ['filters-catalog'] },
  healthcheck: { tenant: 'allow', template: 'allow', copy: 'rename' },
  hostname: { tenant: 'check', template: 'check', copy: 'keep', traits: ['not-one-off'] },
  image: { tenant: 'check', template: 'check', copy: 'keep', traits: ['filters-catalog', 'readable'] },
  init: { tenant: 'allow', template: 'allow', copy: 'keep' },
  ipc: { tenant: 'check', template: 'as-tenant', copy: 'check' },
  isolation: { tenant: NO_PRIVILEGES, template: 'as-tenant', copy: 'keep' },
  label_file: { tenant: 'allow', template: 'check', copy: 'keep', traits: ['not-temporary'] },
  labels: { tenant: 'check', template: 'check', copy: 'check', traits: ['not-temporary'] },
  links: { tenant: 'check', template: 'allow', copy: 'keep', traits: ['filters-catalog', 'readable'] },
  logging: { tenant: 'check', template: 'check', copy: 'check' },
  mac_address: { tenant: REMOVE, template: 'allow', copy: FIXED_ADDRESS, traits: ['not-one-off'] },
  mem_limit: { tenant: 'check', template: 'allow', copy: 'keep', traits: ['readable'] },
  mem_reservation: { tenant: 'allow', template: 'allow', copy: 'keep', traits: ['readable'] },
  mem_swappiness: { tenant: OTHER_LIMITS, template: 'allow', copy: 'keep' },
  memswap_limit: { tenant: OTHER_LIMITS, template: 'allow', copy: 'keep', traits: ['readable'] },
  models: {
    tenant: NO_PRIVILEGES,
    template: 'as-tenant',
    copy: SHARED,
    unsupported: 'nodes have no Docker Model Runner, so run the model server as a service',
  },
  network_mode: { tenant: 'check', template: 'as-tenant', copy: 'check', traits: ['readable'] },
  networks: { tenant: 'check', template: 'check', copy: 'check', traits: ['not-temporary', 'readable'] },
  oom_kill_disable: { tenant: OTHER_LIMITS, template: 'check', copy: 'node' },
  oom_score_adj: { tenant: OTHER_LIMITS, template: 'check', copy: 'keep' },
  pid: { tenant: 'check', template: 'as-tenant', copy: 'check' },
  pids_limit: { tenant: 'check', template: 'allow', copy: 'keep', traits: ['filters-catalog'] },
  platform: { tenant: 'allow', template: 'allow', copy: 'keep', traits: ['readable'] },
  ports: { tenant: 'check', template: 'allow', copy: 'omit', traits: ['not-one-off', 'readable'] },
  post_start: { tenant: 'check', template: 'as-tenant', copy: 'check', traits: ['not-one-off'] },
  pre_stop: {
    tenant: 'check',
    template: 'as-tenant',
    copy: 'check',
    traits: ['not-one-off', 'not-temporary'],
  },
  privileged: { tenant: NO_PRIVILEGES, template: 'as-tenant', copy: HOST_ACCESS },
  profiles: { tenant: 'allow', template: 'allow', copy: 'keep', traits: ['no-restart', 'readable'] },
  provider: {
    tenant: NO_PRIVILEGES,
    template: 'as-tenant',
    copy: SHARED,
    unsupported: 'nodes run no provider plugins, so create the resource outside of the app',
  },
  pull_policy: {
    tenant: 'check',
    template: 'check',
    copy: 'keep',
    traits: ['filters-catalog', 'no-restart', 'readable'],
  },
  pull_refresh_after: { tenant: 'unlisted', template: 'access', copy: 'keep' },
  read_only: { tenant: 'allow', template: 'allow', copy: 'keep' },
  restart: { tenant: 'allow', template: 'allow', copy: 'keep', traits: ['readable'] },
  runtime: { tenant: NO_PRIVILEGES, template: 'as-tenant', copy: 'keep', traits: ['readable'] },
  scale: { tenant: 'allow', template: 'allow', copy: 'keep', traits: ['not-temporary'] },
  secrets: { tenant: 'check', template: 'allow', copy: 'keep', traits: ['readable'] },
  security_opt: { tenant: 'check', template: 'as-tenant', copy: 'check', traits: ['readable'] },
  // This counts toward the container's memory limit.
  shm_size: { tenant: 'allow', template: 'allow', copy: 'keep' },
  stdin_open: { tenant: 'allow', template: 'allow', copy: 'keep' },
  stop_grace_period: { tenant: 'allow', template: 'allow', copy: 'keep', traits: ['readable'] },
  stop_signal: { tenant: 'allow', template: 'allow', copy: 'keep' },
  storage_opt: { tenant: NO_PRIVILEGES, template: 'allow', copy: 'node' },
  sysctls: { tenant: 'check', template: 'allow', copy: 'keep' },
  tmpfs: { tenant: 'check', template: 'allow', copy: 'keep', traits: ['filters-catalog'] },
  tty: { tenant: 'allow', template: 'allow', copy: 'keep' },
  ulimits: { tenant: 'check', template: 'allow', copy: 'keep', traits: ['filters-catalog'] },
  use_api_socket: {
    tenant: NO_PRIVILEGES,
    template: 'as-tenant',
    copy: HOST_ACCESS,
    unsupported:
      "it would copy the node's registry logins into the container, so mount /var/run/docker.sock instead",
  },
  user: { tenant: 'allow', template: 'allow', copy: 'keep', traits: ['readable'] },
  userns_mode: { tenant: ISOLATED, template: 'as-tenant', copy: HOST_ACCESS },
  uts: { tenant: ISOLATED, template: 'as-tenant', copy: HOST_ACCESS },
  volumes: { tenant: 'check', template: 'check', copy: 'check', traits: ['readable'] },
  volumes_from: { tenant: 'check', template: 'as-tenant', copy: 'check', traits: ['readable'] },
  working_dir: { tenant: 'allow', template: 'allow', copy: 'keep' },
} as const satisfies Rows;

/** `copy` applies only to a preview. A copy runs the images that were built for the app. */
const BUILD = {
  additional_contexts: { tenant: 'check', template: 'access', copy: 'check' },
  args: { tenant: 'check', template: 'check', copy: 'rename' },
  cache_from: { tenant: PLAIN_BUILD, template: 'access', copy: 'keep' },
  cache_to: { tenant: PLAIN_BUILD, template: 'access', copy: 'omit' },
  context: { tenant: 'check', template: 'check', copy: 'check' },
  dockerfile: { tenant: 'check', template: 'check', copy: 'keep' },
  dockerfile_inline: { tenant: 'check', template: 'check', copy: 'keep' },
  entitlements: { tenant: PLAIN_BUILD, template: 'access', copy: HOST_ACCESS },
  extra_hosts: { tenant: 'check', template: 'access', copy: 'check' },
  isolation: { tenant: PLAIN_BUILD, template: 'access', copy: 'keep' },
  labels: { tenant: 'check', template: 'allow', copy: 'keep' },
  network: { tenant: 'check', template: 'access', copy: 'check' },
  no_cache: { tenant: 'allow', template: 'allow', copy: 'keep' },
  platforms: { tenant: 'allow', template: 'allow', copy: 'keep' },
  privileged: { tenant: PLAIN_BUILD, template: 'access', copy: HOST_ACCESS },
  provenance: { tenant: 'check', template: 'access', copy: 'keep' },
  pull: { tenant: 'allow', template: 'allow', copy: 'keep' },
  sbom: { tenant: 'check', template: 'access', copy: 'keep' },
  secrets: { tenant: 'check', template: 'allow', copy: 'keep' },
  shm_size: { tenant: 'allow', template: 'allow', copy: 'keep' },
  ssh: { tenant: PLAIN_BUILD, template: 'access', copy: HOST_ACCESS },
  tags: { tenant: PLAIN_BUILD, template: 'access', copy: 'omit' },
  target: { tenant: 'allow', template: 'allow', copy: 'keep' },
  ulimits: { tenant: 'check', template: 'access', copy: 'keep' },
} as const satisfies Rows;

/** `copy` applies only to a copy. A preview keeps all of `deploy`. */
const DEPLOY = {
  endpoint_mode: { tenant: 'allow', copy: 'omit', traits: ['swarm-only'] },
  labels: { tenant: 'check', copy: 'omit' },
  mode: { tenant: 'check', copy: 'omit', traits: ['swarm-only'] },
  placement: { tenant: 'allow', copy: 'omit', traits: ['swarm-only'] },
  replicas: { tenant: 'allow', copy: 'keep' },
  resources: { tenant: 'check', copy: 'check' },
  restart_policy: { tenant: 'allow', copy: 'keep' },
  rollback_config: { tenant: 'allow', copy: 'omit', traits: ['swarm-only'] },
  update_config: { tenant: 'allow', copy: 'omit', traits: ['swarm-only'] },
} as const satisfies Rows;

const HEALTHCHECK = {
  disable: {},
  interval: {},
  retries: {},
  start_interval: { engine: { version: '25', api: 44 } },
  start_period: {},
  test: {},
  timeout: {},
} as const satisfies Rows;

/** Tenants get no fixed addresses: on a shared network, one could be another container's. */
const NETWORK_ATTACHMENT = {
  aliases: { tenant: 'check', copy: 'keep', traits: ['not-one-off'] },
  driver_opts: { tenant: 'unlisted', copy: { omit: 'its network is a plain bridge' } },
  gw_priority: { tenant: 'allow', copy: 'keep', engine: { version: '28', api: 48 } },
  interface_name: { tenant: 'unlisted', copy: 'keep', engine: { version: '28.1', api: 49 } },
  ipv4_address: { tenant: 'unlisted', copy: FIXED_ADDRESS, traits: ['not-one-off'] },
  ipv6_address: { tenant: 'unlisted', copy: FIXED_ADDRESS, traits: ['not-one-off'] },
  link_local_ips: { tenant: 'unlisted', copy: FIXED_ADDRESS, traits: ['not-one-off'] },
  mac_address: { tenant: 'unlisted', copy: FIXED_ADDRESS, traits: ['not-one-off'] },
  priority: { tenant: 'allow', copy: 'keep' },
} as const satisfies Rows;

const HOOK = {
  command: { tenant: 'allow', copy: 'rename' },
  environment: { tenant: 'allow', copy: 'rename' },
  privileged: { tenant: NO_PRIVILEGES, copy: HOST_ACCESS },
  user: { tenant: 'allow', copy: 'keep' },
  working_dir: { tenant: 'allow', copy: 'keep' },
} as const satisfies Rows;

/** The checks of a service's `volumes` have already accepted `type`, `source` and `read_only` together. */
const MOUNT = {
  bind: { tenant: 'check', copy: 'keep' },
  consistency: { tenant: 'allow', copy: 'keep' },
  image: { tenant: 'unlisted', copy: 'keep' },
  read_only: { tenant: 'allow', copy: 'keep' },
  source: { tenant: 'allow', copy: 'keep' },
  target: { tenant: 'allow', copy: 'keep' },
  tmpfs: { tenant: 'check', copy: 'keep' },
  type: { tenant: 'allow', copy: 'keep' },
  volume: { tenant: 'check', copy: 'keep' },
} as const satisfies Rows;

const BIND_OPTIONS = {
  create_host_path: { tenant: 'check' },
  propagation: { tenant: 'unlisted' },
  recursive: { tenant: 'unlisted', engine: { version: '25', api: 44, values: ['writable', 'readonly'] } },
  selinux: { tenant: 'allow' },
} as const satisfies Rows;

const VOLUME_OPTIONS = {
  labels: { tenant: 'unlisted' },
  nocopy: { tenant: 'allow' },
  subpath: { tenant: 'allow', engine: { version: '26', api: 45 } },
} as const satisfies Rows;

/** Every network of a preview is a plain bridge. Other drivers and options can join an existing network. */
const NETWORK = {
  attachable: { tenant: 'allow', copy: 'keep' },
  driver: { tenant: 'check', copy: 'omit', traits: ['readable'] },
  driver_opts: { tenant: REMOVE, copy: 'omit' },
  enable_ipv4: { tenant: 'allow', copy: 'keep', engine: { version: '28', api: 48, values: [false] } },
  enable_ipv6: { tenant: 'allow', copy: 'keep' },
  external: { tenant: 'check', copy: 'omit' },
  internal: { tenant: 'allow', copy: 'keep' },
  ipam: { tenant: { deny: 'Remove it. Docker assigns free addresses.' }, copy: 'omit' },
  labels: { tenant: 'check', copy: 'keep' },
  name: { tenant: 'check', copy: 'omit', traits: ['readable'] },
} as const satisfies Rows;

const VOLUME = {
  driver: { tenant: 'check', copy: 'keep', traits: ['readable'] },
  driver_opts: { tenant: 'check', copy: 'check' },
  external: { tenant: { deny: 'Remove it. An app can use only its own volumes.' }, copy: 'omit' },
  labels: { tenant: 'check', copy: 'keep' },
  name: { tenant: 'check', copy: 'omit', traits: ['readable'] },
} as const satisfies Rows;

const FILE_SOURCE = {
  content: { tenant: 'allow', copy: 'rename' },
  driver: { tenant: IN_REPOSITORY, copy: LIVE_DATA, traits: ['readable'] },
  driver_opts: { tenant: IN_REPOSITORY, copy: LIVE_DATA },
  environment: { tenant: 'check', copy: 'keep', traits: ['readable'] },
  external: { tenant: IN_REPOSITORY, copy: 'keep' },
  file: { tenant: 'check', copy: 'check', traits: ['readable'] },
  labels: { tenant: 'check', copy: 'keep' },
  name: { tenant: 'allow', copy: 'keep', traits: ['readable'] },
  template_driver: { tenant: IN_REPOSITORY, copy: LIVE_DATA },
} as const satisfies Rows;

// Compose itself rejects the unsupported keys of secrets and configs, but only when it creates the container.
const USE_SECRET = 'use `external: true` and `covey secret set APP NAME`';
const USE_FILE = 'use `file` with a file in the repository';

const SECRET = {
  ...FILE_SOURCE,
  driver: { ...FILE_SOURCE.driver, unsupported: USE_SECRET },
  // External secrets are safe, because covey stores them separately for each app.
  external: { ...FILE_SOURCE.external, tenant: 'allow' },
  template_driver: { ...FILE_SOURCE.template_driver, unsupported: USE_SECRET },
} as const satisfies Rows;

const CONFIG = {
  ...FILE_SOURCE,
  external: { ...FILE_SOURCE.external, unsupported: USE_FILE },
  template_driver: { ...FILE_SOURCE.template_driver, unsupported: USE_FILE },
} as const satisfies Rows;

/** The rows by the path of their mapping. `*` is any item. */
export const COMPOSE_KEYS = {
  '': PROJECT,
  'services.*': SERVICE,
  'services.*.build': BUILD,
  'services.*.depends_on.*': { condition: {}, required: {}, restart: {} },
  'services.*.deploy': DEPLOY,
  'services.*.develop.watch.*': {
    action: {},
    exec: {},
    ignore: {},
    include: {},
    initial_sync: {},
    path: {},
    target: {},
  },
  'services.*.env_file.*': { format: {}, path: {}, required: {} },
  'services.*.healthcheck': HEALTHCHECK,
  'services.*.networks.*': NETWORK_ATTACHMENT,
  'services.*.ports.*': {
    app_protocol: {},
    host_ip: {},
    mode: {},
    name: {},
    protocol: {},
    published: {},
    target: {},
  },
  'services.*.post_start.*': HOOK,
  'services.*.pre_stop.*': HOOK,
  'services.*.volumes.*': MOUNT,
  'services.*.volumes.*.bind': BIND_OPTIONS,
  'services.*.volumes.*.volume': VOLUME_OPTIONS,
  'networks.*': NETWORK,
  'volumes.*': VOLUME,
  'secrets.*': SECRET,
  'configs.*': CONFIG,
} as const satisfies Record<string, Rows>;

type Table = typeof COMPOSE_KEYS;
export type KeyPath = keyof Table;
type Column = 'tenant' | 'template' | 'copy';

/** The paths at which every row has a column. A row without it makes the column's reader fail to compile. */
export type PathWith<C extends Column> = {
  [P in KeyPath]: Table[P][keyof Table[P]] extends Record<C, unknown> ? P : never;
}[KeyPath];

/** The keys at a path whose column is `check`. */
export type CheckedKey<P extends KeyPath, C extends Column> = {
  [K in keyof Table[P]]: Table[P][K] extends Record<C, 'check'> ? K : never;
}[keyof Table[P]];

export const keyUsesAt = (path: KeyPath): [key: string, use: KeyUse][] => Object.entries(COMPOSE_KEYS[path]);

/** Returns undefined if the table does not have the key. */
function keyUseOf(path: KeyPath, key: string): KeyUse | undefined {
  const rows: Rows = COMPOSE_KEYS[path];
  return Object.hasOwn(rows, key) ? rows[key] : undefined;
}

export const hasKeyTrait = (path: KeyPath, key: string, trait: KeyTrait): boolean =>
  keyUseOf(path, key)?.traits?.includes(trait) ?? false;

/** A key that the table does not have is access. */
export const templateUseOf = (path: PathWith<'template'>, key: string): NonNullable<KeyUse['template']> =>
  keyUseOf(path, key)?.template ?? 'access';
