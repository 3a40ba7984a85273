import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { ProjectModel } from '../compose/model.ts';

/**
 * The keys of the Compose specification: which of them the nodes honour, and which they refuse.
 * `covey check` applies the same tables to the model of whichever compose is installed locally.
 */

/** The version of compose in the peer's image. Review the tables below when it changes. */
export const NODE_COMPOSE = '2.40';

const HOOK = 'command environment privileged user working_dir';
const FILE = 'content driver driver_opts environment external file labels name template_driver';

/** The keys that the nodes' compose accepts, by the path of their mapping. `*` is any item. */
const ACCEPTED: Record<string, string> = {
  '': 'configs include models name networks secrets services version volumes',
  'services.*': `annotations attach blkio_config build cap_add cap_drop cgroup cgroup_parent command configs
    container_name cpu_count cpu_percent cpu_period cpu_quota cpu_rt_period cpu_rt_runtime cpu_shares cpus
    cpuset credential_spec depends_on deploy develop device_cgroup_rules devices dns dns_opt dns_search
    domainname entrypoint env_file environment expose extends external_links extra_hosts gpus group_add
    healthcheck hostname image init ipc isolation label_file labels links logging mac_address mem_limit
    mem_reservation mem_swappiness memswap_limit models network_mode networks oom_kill_disable oom_score_adj
    pid pids_limit platform ports post_start pre_stop privileged profiles provider pull_policy
    pull_refresh_after read_only restart runtime scale secrets security_opt shm_size stdin_open
    stop_grace_period stop_signal storage_opt sysctls tmpfs tty ulimits use_api_socket user userns_mode uts
    volumes volumes_from working_dir`,
  'services.*.build': `additional_contexts args cache_from cache_to context dockerfile dockerfile_inline
    entitlements extra_hosts isolation labels network no_cache platforms privileged provenance pull sbom
    secrets shm_size ssh tags target ulimits`,
  'services.*.depends_on.*': 'condition required restart',
  'services.*.deploy':
    'endpoint_mode labels mode placement replicas resources restart_policy rollback_config update_config',
  'services.*.develop.watch.*': 'action exec ignore include initial_sync path target',
  'services.*.env_file.*': 'format path required',
  'services.*.healthcheck': 'disable interval retries start_interval start_period test timeout',
  'services.*.networks.*': `aliases driver_opts gw_priority interface_name ipv4_address ipv6_address
    link_local_ips mac_address priority`,
  'services.*.ports.*': 'app_protocol host_ip mode name protocol published target',
  'services.*.post_start.*': HOOK,
  'services.*.pre_stop.*': HOOK,
  'services.*.volumes.*': 'bind consistency image read_only source target tmpfs type volume',
  'services.*.volumes.*.bind': 'create_host_path propagation recursive selinux',
  'services.*.volumes.*.volume': 'labels nocopy subpath',
  'networks.*': 'attachable driver driver_opts enable_ipv4 enable_ipv6 external internal ipam labels name',
  'volumes.*': 'driver driver_opts external labels name',
  'secrets.*': FILE,
  'configs.*': FILE,
};

export const SERVICE_KEYS: readonly string[] = ACCEPTED['services.*']?.split(/\s+/) ?? [];

const USE_FILE = 'use `file` with a file in the repository';

/** Keys that compose accepts and covey refuses, with the alternative. */
const REFUSED: Record<string, string> = {
  'services.*.provider': 'nodes run no provider plugins, so create the resource outside of the app',
  'services.*.models': 'nodes have no Docker Model Runner, so run the model server as a service',
  'services.*.use_api_socket':
    "it would copy the node's registry logins into the container, so mount /var/run/docker.sock instead",
  // Compose itself rejects these, but only when it creates the container.
  'configs.*.external': USE_FILE,
  'configs.*.template_driver': USE_FILE,
  'secrets.*.driver': 'use `external: true` and `covey secret set APP NAME`',
  'secrets.*.template_driver': 'use `external: true` and `covey secret set APP NAME`',
};

/** The image of a mount of type `image` would be neither pinned nor copied to other nodes. */
const MOUNT_TYPES = ['bind', 'volume', 'tmpfs'];

/** Older engines ignore these keys, or reject them only when the container is created. */
const ENGINE_KEYS: { path: string; engine: string; api: number; applies?: (value: unknown) => boolean }[] = [
  { path: 'services.*.annotations', engine: '24', api: 43 },
  { path: 'services.*.healthcheck.start_interval', engine: '25', api: 44 },
  {
    path: 'services.*.volumes.*.bind.recursive',
    engine: '25',
    api: 44,
    applies: (value) => value === 'writable' || value === 'readonly',
  },
  { path: 'services.*.volumes.*.volume.subpath', engine: '26', api: 45 },
  { path: 'services.*.networks.*.gw_priority', engine: '28', api: 48 },
  { path: 'services.*.networks.*.interface_name', engine: '28.1', api: 49 },
  { path: 'networks.*.enable_ipv4', engine: '28', api: 48, applies: (value) => value === false },
];

const SWARM_KEYS = ['endpoint_mode', 'mode', 'placement', 'rollback_config', 'update_config'];

interface Match {
  /** For example `service web: `; empty at the top level. */
  owner: string;
  /** The keys below the owner, without those that `*` matched. */
  keys: string[];
  value: unknown;
}

const entriesOf = (value: unknown) => (typeof value === 'object' ? Object.entries(value ?? {}) : []);

/** Returns the values at a path such as `services.*.build`. */
function select(config: ProjectModel, path: string): Match[] {
  const parts = path === '' ? [] : path.split('.');
  return parts.reduce<Match[]>(
    (matches, part, depth) =>
      matches.flatMap(({ owner, keys, value }) =>
        entriesOf(value)
          .filter(([key]) => part === '*' || key === part)
          .map(([key, item]) => ({
            owner: depth === 1 ? `${parts[0]?.slice(0, -1)} ${key}: ` : owner,
            keys: depth > 1 && part !== '*' ? [...keys, key] : keys,
            value: item,
          })),
      ),
    [{ owner: '', keys: [], value: config }],
  );
}

const nameOf = ({ owner, keys }: Match, ...more: string[]) => `${owner}\`${[...keys, ...more].join('.')}\``;

const isSet = (value: unknown) => (typeof value === 'object' ? entriesOf(value).length > 0 : Boolean(value));

/** Returns one problem for each key of the model that the nodes would not honour. */
export function keyProblems(config: ProjectModel): string[] {
  const unknown = Object.entries(ACCEPTED).flatMap(([path, keys]) => {
    const accepted = keys.split(/\s+/);
    return select(config, path).flatMap((match) =>
      entriesOf(match.value)
        .filter(([key, value]) => !accepted.includes(key) && !key.startsWith('x-') && isSet(value))
        .map(
          ([key]) =>
            `${nameOf(match, key)} is unknown to Docker Compose ${NODE_COMPOSE}, which the nodes run`,
        ),
    );
  });
  const refused = Object.entries(REFUSED).flatMap(([path, advice]) =>
    select(config, path)
      .filter(({ value }) => isSet(value))
      .map((match) => `${nameOf(match)} is not supported: ${advice}`),
  );
  const mounts = select(config, 'services.*.volumes.*.type')
    .filter(({ value }) => !MOUNT_TYPES.includes(String(value)))
    .map(
      ({ owner, value }) =>
        `${owner}a mount of type ${value} is not supported: use a volume, or \`COPY --from\` in a Dockerfile`,
    );
  return [...new Set([...unknown, ...refused, ...mounts])];
}

/** Returns one warning for each service with keys that `docker compose up` ignores. */
export function swarmKeyWarnings(config: ProjectModel): Problem[] {
  return select(config, 'services.*.deploy').flatMap(({ owner, value: deploy }) => {
    const keys = entriesOf(deploy)
      .filter(([key, value]) => SWARM_KEYS.includes(key) && isSet(value) && value !== 'replicated')
      .map(([key]) => `deploy.${key}`);
    if (keys.length === 0) return [];
    const verb = keys.length === 1 ? 'takes' : 'take';
    const service = owner.replace(/: $/, '');
    return createWarning('key-ignored', {
      subject: `${owner}${keys.join(', ')}`,
      message: `In ${service}, ${keys.map((key) => `\`${key}\``).join(', ')} only ${verb} effect in Docker Swarm.`,
      fix: 'Use the labels `covey.nodes` and `covey.beside` instead.',
    });
  });
}

/** Returns the keys that need a recent engine. `api` is the minor version: 45 means API 1.45. */
export function engineRequirements(config: ProjectModel): { api: number; message: string }[] {
  return ENGINE_KEYS.flatMap(({ path, engine, api, applies = isSet }) => {
    const names = select(config, path)
      .filter(({ value }) => applies(value))
      .map((match) => nameOf(match));
    return [...new Set(names)].map((name) => ({
      api,
      message: `${name} needs Docker Engine ${engine} or later`,
    }));
  });
}

/** Whether the nodes honour a key of this name at some path. */
export function isHonouredKey(key: string): boolean {
  const isRefused = `services.*.${key}` in REFUSED;
  return !isRefused && Object.values(ACCEPTED).some((keys) => keys.split(/\s+/).includes(key));
}
