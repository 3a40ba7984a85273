import { isPortAllowed, portsText } from './hosts.ts';
import { aliasRule, imageRule } from './names.ts';
import {
  type About,
  alike,
  any,
  both,
  each,
  type Fault,
  isNothing,
  map,
  never,
  oneOf,
  type Rule,
  shown,
  text,
} from './rule.ts';
import { environment } from './sites.ts';

const PRIVILEGES_HINT =
  'Remove it. The default privileges are enough for most programs. Contact a cluster admin if your app needs more.';
const ISOLATION_HINT = 'Remove it. A container can access only its own processes and files.';
const LIMITS_HINT = 'Remove it, and set `cpus` and `mem_limit` instead.';

/** Whether a path is in the release directory, without a symbolic link that leads out of it. */
export function isInside(path: string, { folder, leaving }: Pick<About, 'folder' | 'leaving'>): boolean {
  return (path === folder || path.startsWith(`${folder}/`)) && !path.includes('/../') && !leaving.has(path);
}

/** Forbids labels that the node's own programs interpret. All other labels are harmless. */
export const labels: Rule = (value, path) =>
  Object.keys(Array.isArray(value) ? {} : (value ?? {})).flatMap((label) =>
    /^(com[.]docker|io[.]docker|desktop[.]docker|traefik|caddy|haproxy)([._]|$)/.test(label) ||
    (label.startsWith('covey.') && !ALLOWED_COVEY_LABELS.includes(label))
      ? [
          {
            path: [...path, label],
            what: 'this label is reserved for the cluster',
            instead: 'Remove it.',
            needle: label,
          },
        ]
      : [],
  );

const ALLOWED_COVEY_LABELS = [
  'covey.beside',
  'covey.nodes',
  'covey.replicate',
  'covey.snapshot',
  'covey.retention',
];

/** Restricts the nodes in `covey.nodes` to the tenant's allowed nodes. */
const nodes: Rule = (value, path, { limits }) => {
  const requested = (value as Record<string, unknown> | null)?.['covey.nodes'];
  if (typeof requested !== 'string' || limits.nodes.length === 0) return [];
  const forbidden = requested
    .split(',')
    .map((node) => node.trim())
    .filter((node) => !limits.nodes.includes(node));
  if (forbidden.length === 0) return [];
  const instead = `Use only your allowed nodes: ${limits.nodes.join(', ')}.`;
  return [
    {
      path: [...path, 'covey.nodes'],
      what: `you are not allowed to use ${forbidden.join(', ')}`,
      instead,
      needle: requested,
    },
  ];
};

/** Allows the namespace of another service of the app (`service:NAME`), or one of `more`. */
const namespaceRule = (...more: string[]): Rule =>
  text((value, { services }) => {
    if (more.includes(value)) return undefined;
    const [, name] = /^service:(.+)$/.exec(value) ?? [];
    if (name !== undefined && services.includes(name)) return undefined;
    return { what: `${value} is not allowed for tenants`, instead: ISOLATION_HINT };
  });

export const ulimits: Rule = map(alike('as core cpu data fsize memlock nofile nproc stack', any));

/** Forbids `extra_hosts` that point to the node, or to an address that only the node can reach. */
export const hosts: Rule = each(
  text((value) => {
    const address = value.replace(/^[^=:]*[=:]/, '').replace(/^\[|\]$/g, '');
    const isLoopback = /^(127[.]|::1$)/.test(address); // the container itself
    const isIpAddress = /^[\da-f.:]+$/i.test(address);
    const isPrivate =
      /^(0|10|169[.]254|192[.]168|172[.](1[6-9]|2\d|3[01])|100[.](6[4-9]|[7-9]\d|1[01]\d|12[0-7]))[.]|^(f[cde]|::)/i.test(
        address,
      );
    if (isLoopback || (isIpAddress && !isPrivate)) return undefined;
    return {
      what: `${value} points to the node or to a private network`,
      instead: 'Address other services by their service names, and other sites by their domains.',
      needle: address,
    };
  }),
);

const READ_ONLY_HINT = 'Mount a file or directory of the repository with `:ro`, and use a volume for data.';

const mount: Rule = (value, path, scope) => {
  const { type, source, target, read_only: readOnly } = value as Record<string, unknown>;
  const fault = (what: string, instead = READ_ONLY_HINT): Fault[] => [
    { path, what, instead, needle: `${target}` },
  ];
  if (type === 'volume')
    return map({ ...MOUNT, volume: map({ nocopy: any, subpath: any }) })(value, path, scope);
  if (type === 'tmpfs') return map({ ...MOUNT, tmpfs: map({ size: any, mode: any }) })(value, path, scope);
  if (type !== 'bind') return fault(`a mount of type ${shown(type)} is not allowed for tenants`);
  if (typeof source !== 'string' || !isInside(source, scope))
    return fault(`the host path ${shown(source)} is not allowed for tenants`);
  // Otherwise a container could change the files from which covey, as root, starts its release.
  if (readOnly !== true)
    return fault(`the mount at ${shown(target)} gives write access to the release directory`);
  return map({ ...MOUNT, bind: map({ create_host_path: any, selinux: any }) })(value, path, scope);
};

const MOUNT = { type: any, source: any, target: any, read_only: any, consistency: any };

const tmpfs: Rule = each(
  text((value) => {
    const [, options = ''] = value.split(/:(.*)/s);
    const forbidden = options
      .split(',')
      .filter((option) => !/^((size|mode|uid|gid)=\w+%?|no\w+|r[ow]|)$/.test(option));
    if (forbidden.length === 0) return undefined;
    return {
      what: `${forbidden.join(',')} is not allowed for tenants`,
      instead: 'Use only the options `size`, `mode`, `uid` and `gid`.',
    };
  }),
);

const port: Rule = (value, path, { limits }) => {
  const { target, published } = value as Record<string, unknown>;
  const [, from, to = from] = /^(\d+)(?:-(\d+))?$/.exec(String(published ?? '')) ?? [];
  const instead = `${portsText(limits.ports)} For a site, use \`CADDYFILE\` instead.`;
  const needle = String(published ?? target);
  if (from === undefined || Number(from) === 0)
    return [
      {
        path,
        what: `Docker would publish container port ${shown(target)} on a random node port`,
        instead,
        needle,
      },
    ];
  if (isPortAllowed(Number(from), Number(to), limits.ports)) return [];
  return [{ path, what: `you are not allowed to publish port ${published}`, instead, needle }];
};

const network: Rule = (value, path, scope) => {
  // Fixed addresses are forbidden: on a shared network, one could be another container's.
  const allowed = { aliases: each(aliasRule), priority: any, gw_priority: any };
  return map(allowed)(value, path, scope);
};

const logging: Rule = both(
  map({
    driver: oneOf(['json-file', 'local', 'none']),
    options: map({ 'max-size': any, 'max-file': any, compress: any, mode: any, tag: any }),
  }),
  (value, path) => {
    const { driver, options } = (value ?? {}) as { driver?: string; options?: Record<string, string> };
    if (isNothing(value) || driver === 'none' || options?.['max-size']) return [];
    const instead = 'Set `max-size`, or remove `logging` so that covey applies its default limit.';
    return [{ path, what: 'the log has no size limit and could fill the disk', instead }];
  },
);

const hook = each(
  map({ command: any, user: any, working_dir: any, environment: any, privileged: never(PRIVILEGES_HINT) }),
);

/** More processes or threads than any service needs. A service may set a lower limit. */
const MAX_PIDS = 4096;

const upTo = (max: number): Rule =>
  text((value) =>
    Number(value) > 0 && Number(value) <= max
      ? undefined
      : { what: `${value} is out of range`, instead: `Use a number from 1 to ${max}.` },
  );

/** Docker treats 0 as unlimited. */
const aboveZero: Rule = text((value) =>
  Number(value) > 0
    ? undefined
    : { what: `${value} is not a valid limit`, instead: 'Use a value greater than 0.' },
);

const amounts = { cpus: aboveZero, memory: aboveZero, pids: upTo(MAX_PIDS) };

const deploy = map({
  mode: oneOf(['replicated']),
  replicas: any,
  endpoint_mode: any,
  labels,
  placement: any,
  restart_policy: any,
  update_config: any,
  rollback_config: any,
  resources: map({
    limits: map({ ...amounts, devices: never(PRIVILEGES_HINT) }),
    reservations: map({
      cpus: any,
      memory: any,
      devices: never(PRIVILEGES_HINT),
      generic_resources: never(PRIVILEGES_HINT),
    }),
  }),
});

const sysctls: Rule = map({
  ...alike('net.core.somaxconn net.ipv4.ip_unprivileged_port_start net.ipv4.ip_local_port_range', any),
  ...alike('net.ipv4.tcp_keepalive_intvl net.ipv4.tcp_keepalive_probes net.ipv4.tcp_keepalive_time', any),
});

const file = each(map(alike('source target uid gid mode', any)));

/**
 * The allowlist of service keys. Any other key is forbidden, including those of a newer compose.
 */
export const serviceRules = {
  ...alike('attach cap_drop command depends_on develop entrypoint', any),
  environment,
  expose: any,
  healthcheck: any,
  init: any,
  platform: any,
  profiles: any,
  ...alike('read_only restart scale stdin_open tty user working_dir', any),
  stop_grace_period: any,
  stop_signal: any,
  mem_reservation: any,
  configs: file,
  secrets: file,
  // Compose has already read these files when it prints a service. See `scanComposeFiles`.
  env_file: any,
  label_file: any,
  extends: any,
  image: imageRule,
  container_name: never('Remove it. Services reach each other by their service names.'),
  hostname: aliasRule,
  domainname: never('Remove it.'),
  labels: both(labels, nodes),
  networks: each(network),
  links: each(text((link, scope) => linkFault(link, scope))),
  external_links: never('Remove it. Only services of the same app can reach each other by name.'),
  extra_hosts: hosts,
  ports: each(port),
  volumes: each(mount),
  volumes_from: each(
    text((value, { services }) =>
      services.includes(value.split(':')[0] ?? '')
        ? undefined
        : { what: `${value} is not a service of this app`, instead: 'Use a service of this app.' },
    ),
  ),
  tmpfs,
  logging,
  deploy,
  cpus: aboveZero,
  mem_limit: aboveZero,
  pids_limit: upTo(MAX_PIDS),
  shm_size: any, // counts toward the container's memory limit
  ulimits,
  sysctls,
  post_start: hook,
  pre_stop: hook,
  network_mode: namespaceRule('none'),
  ipc: namespaceRule('none', 'private', 'shareable'),
  pid: namespaceRule(),
  cgroup: oneOf(['private'], ISOLATION_HINT),
  security_opt: each(oneOf(['no-new-privileges:true', 'no-new-privileges'], PRIVILEGES_HINT)),
  group_add: each(
    text((group) =>
      /^\d+$/.test(group)
        ? undefined
        : {
            what: `${group} is a group name, which depends on the image or the node`,
            instead: 'Use the numeric group ID.',
          },
    ),
  ),
  pull_policy: (value, path, scope) =>
    value === 'never' || value === 'build'
      ? [{ path, what: `${value} could use another app's image on the node`, instead: 'Remove it.' }]
      : any(value, path, scope),
  ...alike(
    'cap_add credential_spec device_cgroup_rules devices gpus privileged runtime',
    never(PRIVILEGES_HINT),
  ),
  ...alike('use_api_socket annotations provider models storage_opt isolation', never(PRIVILEGES_HINT)),
  ...alike('cgroup_parent userns_mode uts', never(ISOLATION_HINT)),
  ...alike('blkio_config cpu_count cpu_percent cpu_period cpu_quota cpu_rt_period', never(LIMITS_HINT)),
  ...alike('cpu_rt_runtime cpu_shares cpuset mem_swappiness memswap_limit', never(LIMITS_HINT)),
  ...alike('oom_kill_disable oom_score_adj', never(LIMITS_HINT)),
  ...alike('dns dns_opt dns_search mac_address', never('Remove it.')),
} satisfies Record<string, Rule>;

function linkFault(link: string, scope: About) {
  const [service = '', alias = service] = link.split(':');
  if (!scope.services.includes(service))
    return { what: `${link} is not a service of this app`, instead: 'Use a service of this app.' };
  return alias === service ? undefined : aliasRule(alias, [], scope)[0];
}
