import type { CheckedKey } from '../compose/keys.ts';
import { ISOLATED, NO_PRIVILEGES } from '../compose/keys.ts';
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
  tenantRulesAt,
  unknownKeyRule,
} from './rule.ts';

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
    return { what: `${value} is not allowed for tenants`, instead: ISOLATED.deny };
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

/** Allows a mount with only the options of its type. */
const mountWith = (options: Partial<Record<'bind' | 'tmpfs' | 'volume', PolicyRule>>): PolicyRule =>
  mappingRule(
    tenantRulesAt('services.*.volumes.*', {
      bind: unknownKeyRule,
      tmpfs: unknownKeyRule,
      volume: unknownKeyRule,
      ...options,
    }),
  );

const bindOptions = (createHostPath: PolicyRule): PolicyRule =>
  mappingRule(tenantRulesAt('services.*.volumes.*.bind', { create_host_path: createHostPath }));

const bindMount = mountWith({ bind: bindOptions(allowAny) });
const tmpfsMount = mountWith({ tmpfs: mappingRule({ size: allowAny, mode: allowAny }) });
const volumeMount = mountWith({
  volume: mappingRule(tenantRulesAt('services.*.volumes.*.volume', {})),
  // Compose prints `:z` and `:Z` as an option of bind mounts.
  bind: bindOptions(unknownKeyRule),
});

const mount: PolicyRule = (value, path, scope) => {
  const { type, source, target, read_only: readOnly } = value as Record<string, unknown>;
  const fault = (what: string, instead = READ_ONLY_HINT): PolicyFault[] => [
    { path, what, instead, needle: `${target}` },
  ];
  if (type === 'volume') return volumeMount(value, path, scope);
  if (type === 'tmpfs') return tmpfsMount(value, path, scope);
  if (type !== 'bind') return fault(`a mount of type ${formatSettingValue(type)} is not allowed for tenants`);
  if (typeof source !== 'string' || !isInsideRelease(source, scope))
    return fault(`the host path ${formatSettingValue(source)} is not allowed for tenants`);
  // Otherwise a container could change the files from which covey, as root, starts its release.
  if (readOnly !== true)
    return fault(`the mount at ${formatSettingValue(target)} gives write access to the release directory`);
  return bindMount(value, path, scope);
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
  // In an app with settings, each `container_name` is an alias on networks that Caddy does not join.
  const isPrivate = scope.isAdapted && !scope.proxiedNetworks?.includes(path.at(-1) ?? '');
  const aliases = isPrivate ? allowAny : eachItemRule(aliasRule);
  return mappingRule(tenantRulesAt('services.*.networks.*', { aliases }))(value, path, scope);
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

const deploy = mappingRule(
  tenantRulesAt('services.*.deploy', {
    mode: allowOneOf(['replicated']),
    labels: labelsRule,
    resources: mappingRule({
      limits: mappingRule({ ...amounts, devices: forbid(NO_PRIVILEGES.deny) }),
      reservations: mappingRule({
        cpus: allowAny,
        memory: allowAny,
        devices: forbid(NO_PRIVILEGES.deny),
        generic_resources: forbid(NO_PRIVILEGES.deny),
      }),
    }),
  }),
);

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

/** The rules for the service keys that the table marks with `check`, except `build`. */
export const serviceChecks = {
  configs: file,
  secrets: file,
  image: imageRule,
  hostname: aliasRule,
  labels: allRules(labelsRule, nodes),
  networks: eachItemRule(network),
  links: eachItemRule(stringRule((link, scope) => linkFault(link, scope))),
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
  ulimits: ulimitsRule,
  sysctls,
  post_start: eachItemRule(mappingRule(tenantRulesAt('services.*.post_start.*', {}))),
  pre_stop: eachItemRule(mappingRule(tenantRulesAt('services.*.pre_stop.*', {}))),
  network_mode: namespaceRule('none'),
  ipc: namespaceRule('none', 'private', 'shareable'),
  pid: namespaceRule(),
  cgroup: allowOneOf(['private'], ISOLATED.deny),
  security_opt: eachItemRule(allowOneOf(['no-new-privileges:true', 'no-new-privileges'], NO_PRIVILEGES.deny)),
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
} satisfies Record<Exclude<CheckedKey<'services.*', 'tenant'>, 'build'>, PolicyRule>;

function linkFault(link: string, scope: PolicyScope) {
  const [service = '', alias = service] = link.split(':');
  if (!scope.services.includes(service))
    return { what: `${link} is not a service of this app`, instead: 'Use a service of this app.' };
  return alias === service ? undefined : aliasRule(alias, [], scope)[0];
}
