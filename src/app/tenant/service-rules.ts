import { isPortAllowed, portRangeHint } from './hosts.ts';
import { aliasRule, imageRule } from './names.ts';
import {
  allowAny,
  allowOneOf,
  allRules,
  eachItemRule,
  forbid,
  formatSettingValue,
  isUnsetValue,
  mappingRule,
  type PolicyFault,
  type PolicyRule,
  type PolicyScope,
  ruleForKeys,
  stringRule,
} from './rule.ts';

const PRIVILEGES_HINT =
  'Remove it. The default privileges are enough for most programs. Contact a cluster admin if your app needs more.';
const ISOLATION_HINT = 'Remove it. A container can access only its own processes and files.';
const LIMITS_HINT = 'Remove it, and set `cpus` and `mem_limit` instead.';

/** Whether a path is in the release directory, without a symbolic link that leads out of it. */
export function isInsideRelease(
  path: string,
  { releaseDir, leaving }: Pick<PolicyScope, 'releaseDir' | 'leaving'>,
): boolean {
  return (
    (path === releaseDir || path.startsWith(`${releaseDir}/`)) && !path.includes('/../') && !leaving.has(path)
  );
}

/** Forbids labels that the node's own programs interpret. All other labels are harmless. */
export const labelsRule: PolicyRule = (value, path) =>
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
  'covey.cache',
  'covey.nodes',
  'covey.replicate',
  'covey.snapshot',
  'covey.retention',
];

/** Restricts the nodes in `covey.nodes` to the tenant's allowed nodes. */
const nodes: PolicyRule = (value, path, { limits }) => {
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
const namespaceRule = (...more: string[]): PolicyRule =>
  stringRule((value, { services }) => {
    if (more.includes(value)) return undefined;
    const [, name] = /^service:(.+)$/.exec(value) ?? [];
    if (name !== undefined && services.includes(name)) return undefined;
    return { what: `${value} is not allowed for tenants`, instead: ISOLATION_HINT };
  });

export const ulimitsRule: PolicyRule = mappingRule(
  ruleForKeys('as core cpu data fsize memlock nofile nproc stack', allowAny),
);

/** Forbids `extra_hosts` that point to the node, or to an address that only the node can reach. */
export const extraHostsRule: PolicyRule = eachItemRule(
  stringRule((value) => {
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

const mount: PolicyRule = (value, path, scope) => {
  const { type, source, target, read_only: readOnly } = value as Record<string, unknown>;
  const fault = (what: string, instead = READ_ONLY_HINT): PolicyFault[] => [
    { path, what, instead, needle: `${target}` },
  ];
  if (type === 'volume')
    return mappingRule({
      ...MOUNT,
      volume: mappingRule({ nocopy: allowAny, subpath: allowAny }),
      // Compose prints `:z` and `:Z` as an option of bind mounts.
      bind: mappingRule({ selinux: allowAny }),
    })(value, path, scope);
  if (type === 'tmpfs')
    return mappingRule({ ...MOUNT, tmpfs: mappingRule({ size: allowAny, mode: allowAny }) })(
      value,
      path,
      scope,
    );
  if (type !== 'bind') return fault(`a mount of type ${formatSettingValue(type)} is not allowed for tenants`);
  if (typeof source !== 'string' || !isInsideRelease(source, scope))
    return fault(`the host path ${formatSettingValue(source)} is not allowed for tenants`);
  // Otherwise a container could change the files from which covey, as root, starts its release.
  if (readOnly !== true)
    return fault(`the mount at ${formatSettingValue(target)} gives write access to the release directory`);
  return mappingRule({ ...MOUNT, bind: mappingRule({ create_host_path: allowAny, selinux: allowAny }) })(
    value,
    path,
    scope,
  );
};

const MOUNT = {
  type: allowAny,
  source: allowAny,
  target: allowAny,
  read_only: allowAny,
  consistency: allowAny,
};

const tmpfs: PolicyRule = eachItemRule(
  stringRule((value) => {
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

const port: PolicyRule = (value, path, { limits, isAdapted }) => {
  const { target, published } = value as Record<string, unknown>;
  const [, from, to = from] = /^(\d+)(?:-(\d+))?$/.exec(String(published ?? '')) ?? [];
  const alternative = isAdapted
    ? `To close the port, add \`--unpublish ${from}\`.`
    : 'For a site, use `CADDYFILE` instead.';
  const instead = `${portRangeHint(limits.ports)} ${alternative}`;
  const needle = String(published ?? target);
  if (from === undefined || Number(from) === 0)
    return [
      {
        path,
        what: `Docker would publish container port ${formatSettingValue(target)} on a random node port`,
        instead,
        needle,
      },
    ];
  if (isPortAllowed(Number(from), Number(to), limits.ports)) return [];
  return [{ path, what: `you are not allowed to publish port ${published}`, instead, needle }];
};

const network: PolicyRule = (value, path, scope) => {
  // Fixed addresses are forbidden: on a shared network, one could be another container's.
  // In an app with settings, each `container_name` is an alias on networks that Caddy does not join.
  const isPrivate = scope.isAdapted && !scope.proxiedNetworks?.includes(path.at(-1) ?? '');
  const allowed = {
    aliases: isPrivate ? allowAny : eachItemRule(aliasRule),
    priority: allowAny,
    gw_priority: allowAny,
  };
  return mappingRule(allowed)(value, path, scope);
};

const logging: PolicyRule = allRules(
  mappingRule({
    driver: allowOneOf(['json-file', 'local', 'none']),
    options: mappingRule({
      'max-size': allowAny,
      'max-file': allowAny,
      compress: allowAny,
      mode: allowAny,
      tag: allowAny,
    }),
  }),
  (value, path) => {
    const { driver, options } = (value ?? {}) as { driver?: string; options?: Record<string, string> };
    if (isUnsetValue(value) || driver === 'none' || options?.['max-size']) return [];
    const instead = 'Set `max-size`, or remove `logging` so that covey applies its default limit.';
    return [{ path, what: 'the log has no size limit and could fill the disk', instead }];
  },
);

const hook = eachItemRule(
  mappingRule({
    command: allowAny,
    user: allowAny,
    working_dir: allowAny,
    environment: allowAny,
    privileged: forbid(PRIVILEGES_HINT),
  }),
);

/** More processes or threads than any service needs. A service may set a lower limit. */
const MAX_PIDS = 4096;

const upTo = (max: number): PolicyRule =>
  stringRule((value) =>
    Number(value) > 0 && Number(value) <= max
      ? undefined
      : { what: `${value} is out of range`, instead: `Use a number from 1 to ${max}.` },
  );

/** Docker treats 0 as unlimited. */
const aboveZero: PolicyRule = stringRule((value) =>
  Number(value) > 0
    ? undefined
    : { what: `${value} is not a valid limit`, instead: 'Use a value greater than 0.' },
);

const amounts = { cpus: aboveZero, memory: aboveZero, pids: upTo(MAX_PIDS) };

const deploy = mappingRule({
  mode: allowOneOf(['replicated']),
  replicas: allowAny,
  endpoint_mode: allowAny,
  labels: labelsRule,
  placement: allowAny,
  restart_policy: allowAny,
  update_config: allowAny,
  rollback_config: allowAny,
  resources: mappingRule({
    limits: mappingRule({ ...amounts, devices: forbid(PRIVILEGES_HINT) }),
    reservations: mappingRule({
      cpus: allowAny,
      memory: allowAny,
      devices: forbid(PRIVILEGES_HINT),
      generic_resources: forbid(PRIVILEGES_HINT),
    }),
  }),
});

const sysctls: PolicyRule = mappingRule({
  ...ruleForKeys(
    'net.core.somaxconn net.ipv4.ip_unprivileged_port_start net.ipv4.ip_local_port_range',
    allowAny,
  ),
  ...ruleForKeys(
    'net.ipv4.tcp_keepalive_intvl net.ipv4.tcp_keepalive_probes net.ipv4.tcp_keepalive_time',
    allowAny,
  ),
});

const file = eachItemRule(mappingRule(ruleForKeys('source target uid gid mode', allowAny)));

/**
 * The allowlist of service keys. Any other key is forbidden, including those of a newer compose.
 */
export const tenantServiceRules = {
  ...ruleForKeys('attach cap_drop command depends_on develop entrypoint', allowAny),
  // See `routeFaults`.
  environment: allowAny,
  expose: allowAny,
  healthcheck: allowAny,
  init: allowAny,
  platform: allowAny,
  profiles: allowAny,
  ...ruleForKeys('read_only restart scale stdin_open tty user working_dir', allowAny),
  stop_grace_period: allowAny,
  stop_signal: allowAny,
  mem_reservation: allowAny,
  configs: file,
  secrets: file,
  // Compose has already read these files when it prints a service. See `scanComposeFiles`.
  env_file: allowAny,
  label_file: allowAny,
  extends: allowAny,
  image: imageRule,
  container_name: forbid('Remove it. Services reach each other by their service names.'),
  hostname: aliasRule,
  domainname: forbid('Remove it.'),
  labels: allRules(labelsRule, nodes),
  networks: eachItemRule(network),
  links: eachItemRule(stringRule((link, scope) => linkFault(link, scope))),
  external_links: forbid('Remove it. Only services of the same app can reach each other by name.'),
  extra_hosts: extraHostsRule,
  ports: eachItemRule(port),
  volumes: eachItemRule(mount),
  volumes_from: eachItemRule(
    stringRule((value, { services }) =>
      // Compose reads this prefix as any container of the node, even if a service has that name.
      services.includes(value.split(':')[0] ?? '') && !value.startsWith('container:')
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
  shm_size: allowAny, // counts toward the container's memory limit
  ulimits: ulimitsRule,
  sysctls,
  post_start: hook,
  pre_stop: hook,
  network_mode: namespaceRule('none'),
  ipc: namespaceRule('none', 'private', 'shareable'),
  pid: namespaceRule(),
  cgroup: allowOneOf(['private'], ISOLATION_HINT),
  security_opt: eachItemRule(allowOneOf(['no-new-privileges:true', 'no-new-privileges'], PRIVILEGES_HINT)),
  group_add: eachItemRule(
    stringRule((group) =>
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
      : allowAny(value, path, scope),
  ...ruleForKeys(
    'cap_add credential_spec device_cgroup_rules devices gpus privileged runtime',
    forbid(PRIVILEGES_HINT),
  ),
  ...ruleForKeys('use_api_socket annotations provider models storage_opt isolation', forbid(PRIVILEGES_HINT)),
  ...ruleForKeys('cgroup_parent userns_mode uts', forbid(ISOLATION_HINT)),
  ...ruleForKeys(
    'blkio_config cpu_count cpu_percent cpu_period cpu_quota cpu_rt_period',
    forbid(LIMITS_HINT),
  ),
  ...ruleForKeys('cpu_rt_runtime cpu_shares cpuset mem_swappiness memswap_limit', forbid(LIMITS_HINT)),
  ...ruleForKeys('oom_kill_disable oom_score_adj', forbid(LIMITS_HINT)),
  ...ruleForKeys('dns dns_opt dns_search mac_address', forbid('Remove it.')),
} satisfies Record<string, PolicyRule>;

function linkFault(link: string, scope: PolicyScope) {
  const [service = '', alias = service] = link.split(':');
  if (!scope.services.includes(service))
    return { what: `${link} is not a service of this app`, instead: 'Use a service of this app.' };
  return alias === service ? undefined : aliasRule(alias, [], scope)[0];
}
