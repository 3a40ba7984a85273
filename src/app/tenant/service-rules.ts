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

const RIGHTS =
  'Remove it. The default privileges are enough for most programs. Contact a cluster admin if your app needs more.';
const ALONE = 'Remove it. A container can access only its own processes and files.';
const LIMITS = 'Remove it, and set `cpus` and `mem_limit` instead.';

/** In a folder of the release, without a link that leads out of it. */
export function isInside(path: string, { folder, leaving }: Pick<About, 'folder' | 'leaving'>): boolean {
  return (path === folder || path.startsWith(`${folder}/`)) && !path.includes('/../') && !leaving.has(path);
}

/** Labels that say something to programs of the node. What others read is of no meaning here. */
export const labels: Rule = (value, path) =>
  Object.keys(Array.isArray(value) ? {} : (value ?? {})).flatMap((label) =>
    /^(com[.]docker|io[.]docker|desktop[.]docker|traefik|caddy|haproxy)([._]|$)/.test(label) ||
    (label.startsWith('covey.') && !OWN_LABELS.includes(label))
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

const OWN_LABELS = ['covey.beside', 'covey.nodes', 'covey.replicate', 'covey.snapshot', 'covey.retention'];

/** Where else an app with `covey.nodes` would run. */
const nodes: Rule = (value, path, { limits }) => {
  const wanted = (value as Record<string, unknown> | null)?.['covey.nodes'];
  if (typeof wanted !== 'string' || limits.nodes.length === 0) return [];
  const strange = wanted
    .split(',')
    .map((node) => node.trim())
    .filter((node) => !limits.nodes.includes(node));
  if (strange.length === 0) return [];
  const instead = `Use only your allowed nodes: ${limits.nodes.join(', ')}.`;
  return [
    {
      path: [...path, 'covey.nodes'],
      what: `you are not allowed to use ${strange.join(', ')}`,
      instead,
      needle: wanted,
    },
  ];
};

/** Of another service of the app, `service:NAME`, or none. */
const ofService = (...more: string[]): Rule =>
  text((value, { services }) => {
    if (more.includes(value)) return undefined;
    const [, name] = /^service:(.+)$/.exec(value) ?? [];
    if (name !== undefined && services.includes(name)) return undefined;
    return { what: `${value} is not allowed for tenants`, instead: ALONE };
  });

export const ulimits: Rule = map(alike('as core cpu data fsize memlock nofile nproc stack', any));

/** What names may stand for: no address of the node, nor of what only the node reaches. */
export const hosts: Rule = each(
  text((value) => {
    const address = value.replace(/^[^=:]*[=:]/, '').replace(/^\[|\]$/g, '');
    const isOwn = /^(127[.]|::1$)/.test(address); // the container itself
    const isPlain = /^[\da-f.:]+$/i.test(address);
    const isNear =
      /^(0|10|169[.]254|192[.]168|172[.](1[6-9]|2\d|3[01])|100[.](6[4-9]|[7-9]\d|1[01]\d|12[0-7]))[.]|^(f[cde]|::)/i.test(
        address,
      );
    if (isOwn || (isPlain && !isNear)) return undefined;
    return {
      what: `${value} points to the node or to a private network`,
      instead: 'Address other services by their service names, and other sites by their domains.',
      needle: address,
    };
  }),
);

const READ_ONLY = 'Mount a file or directory of the repository with `:ro`, and use a volume for data.';

const mount: Rule = (value, path, about) => {
  const { type, source, target, read_only: readOnly } = value as Record<string, unknown>;
  const fault = (what: string, instead = READ_ONLY): Fault[] => [
    { path, what, instead, needle: `${target}` },
  ];
  if (type === 'volume')
    return map({ ...MOUNT, volume: map({ nocopy: any, subpath: any }) })(value, path, about);
  if (type === 'tmpfs') return map({ ...MOUNT, tmpfs: map({ size: any, mode: any }) })(value, path, about);
  if (type !== 'bind') return fault(`a mount of type ${shown(type)} is not allowed for tenants`);
  if (typeof source !== 'string' || !isInside(source, about))
    return fault(`the host path ${shown(source)} is not allowed for tenants`);
  // Else a container could change how its own release is started, and covey starts that as root.
  if (readOnly !== true)
    return fault(`the mount at ${shown(target)} gives write access to the release directory`);
  return map({ ...MOUNT, bind: map({ create_host_path: any, selinux: any }) })(value, path, about);
};

const MOUNT = { type: any, source: any, target: any, read_only: any, consistency: any };

const tmpfs: Rule = each(
  text((value) => {
    const [, options = ''] = value.split(/:(.*)/s);
    const strange = options
      .split(',')
      .filter((option) => !/^((size|mode|uid|gid)=\w+%?|no\w+|r[ow]|)$/.test(option));
    if (strange.length === 0) return undefined;
    return {
      what: `${strange.join(',')} is not allowed for tenants`,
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

const network: Rule = (value, path, about) => {
  // An address of its choice is one that another container has, where others are too.
  const own = { aliases: each(aliasRule), priority: any, gw_priority: any };
  return map(own)(value, path, about);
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
  map({ command: any, user: any, working_dir: any, environment: any, privileged: never(RIGHTS) }),
);

/** More processes or threads than any service needs; its own limit may be below that. */
const MOST_PIDS = 4096;

const bounded = (most: number): Rule =>
  text((value) =>
    Number(value) > 0 && Number(value) <= most
      ? undefined
      : { what: `${value} is out of range`, instead: `Use a number from 1 to ${most}.` },
  );

/** 0 means no limit to Docker. */
const aboveZero: Rule = text((value) =>
  Number(value) > 0
    ? undefined
    : { what: `${value} is not a valid limit`, instead: 'Use a value greater than 0.' },
);

const amounts = { cpus: aboveZero, memory: aboveZero, pids: bounded(MOST_PIDS) };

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
    limits: map({ ...amounts, devices: never(RIGHTS) }),
    reservations: map({ cpus: any, memory: any, devices: never(RIGHTS), generic_resources: never(RIGHTS) }),
  }),
});

const sysctls: Rule = map({
  ...alike('net.core.somaxconn net.ipv4.ip_unprivileged_port_start net.ipv4.ip_local_port_range', any),
  ...alike('net.ipv4.tcp_keepalive_intvl net.ipv4.tcp_keepalive_probes net.ipv4.tcp_keepalive_time', any),
});

const file = each(map(alike('source target uid gid mode', any)));

/** What a service may say. What is not here no tenant has, whichever compose brings it. */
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
  // Compose has read them when it prints a service: see `readSources`.
  env_file: any,
  label_file: any,
  extends: any,
  image: imageRule,
  container_name: never('Remove it. Services reach each other by their service names.'),
  hostname: aliasRule,
  domainname: never('Remove it.'),
  labels: both(labels, nodes),
  networks: each(network),
  links: each(text((link, about) => aliasOf(link, about))),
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
  pids_limit: bounded(MOST_PIDS),
  shm_size: any, // counts as memory of the container
  ulimits,
  sysctls,
  post_start: hook,
  pre_stop: hook,
  network_mode: ofService('none'),
  ipc: ofService('none', 'private', 'shareable'),
  pid: ofService(),
  cgroup: oneOf(['private'], ALONE),
  security_opt: each(oneOf(['no-new-privileges:true', 'no-new-privileges'], RIGHTS)),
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
  pull_policy: (value, path, about) =>
    value === 'never' || value === 'build'
      ? [{ path, what: `${value} could use another app's image on the node`, instead: 'Remove it.' }]
      : any(value, path, about),
  ...alike('cap_add credential_spec device_cgroup_rules devices gpus privileged runtime', never(RIGHTS)),
  ...alike('use_api_socket annotations provider models storage_opt isolation', never(RIGHTS)),
  ...alike('cgroup_parent userns_mode uts', never(ALONE)),
  ...alike('blkio_config cpu_count cpu_percent cpu_period cpu_quota cpu_rt_period', never(LIMITS)),
  ...alike('cpu_rt_runtime cpu_shares cpuset mem_swappiness memswap_limit', never(LIMITS)),
  ...alike('oom_kill_disable oom_score_adj', never(LIMITS)),
  ...alike('dns dns_opt dns_search mac_address', never('Remove it.')),
} satisfies Record<string, Rule>;

function aliasOf(link: string, about: About) {
  const [service = '', alias = service] = link.split(':');
  if (!about.services.includes(service))
    return { what: `${link} is not a service of this app`, instead: 'Use a service of this app.' };
  return alias === service ? undefined : aliasRule(alias, [], about)[0];
}
