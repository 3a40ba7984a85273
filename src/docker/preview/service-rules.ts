// The one table of service keys for previews, rehearsals, failover tests and backup verifications.
import { posix } from 'node:path';
import type { ProjectMount } from '../../app/compose/model.ts';
import { createWarning } from '../../lib/warnings.ts';
import {
  allowIf,
  allowKey,
  allowList,
  byUse,
  forEachItem,
  forEachValue,
  forKeys,
  type KeyRule,
  omitKey,
  omitWithWarning,
  rejectKey,
} from './rules.ts';

export interface PreviewPaths {
  /** The release directory. */
  dir: string;
  /** Host paths that the live app writes to. */
  written: readonly string[];
  /**
   * Returns the path that a copy uses for a path of the app, or undefined if it has none. By default,
   * it has only the paths in `dir`.
   */
  mapPath?: (path: string) => string | undefined;
  /** Called for each mounted host path that an empty volume replaces. */
  onMissing?: (path: string) => void;
}

const HOST_ACCESS = 'gives access to the node or to other containers';

/** Capabilities whose effect is confined to the container's own namespaces. */
const CAPABILITIES = new Set(
  `AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID IPC_LOCK KILL MKNOD NET_ADMIN NET_BIND_SERVICE NET_RAW
   SETFCAP SETGID SETPCAP SETUID SYS_CHROOT SYS_NICE SYS_PTRACE SYS_RESOURCE`.split(/\s+/),
);

/** Whether a `security_opt` keeps the node's files hidden, unlike `systempaths=unconfined`. */
const isConfinedSecurityOption = (option: string): boolean =>
  /^(no-new-privileges|(seccomp|apparmor|label)[:=])/.test(option);

/** Directories of static files. Sockets, volumes and releases are elsewhere. */
const STATIC_FILES = /^\/(srv|opt|usr|etc(?!\/covey(\/|$)))\/./;

/** Host paths that exist on every machine and never contain app data. */
const COMMON_HOST_PATHS =
  /^\/(etc\/(localtime|timezone|ssl\/certs|ca-certificates)|usr\/share\/zoneinfo)(\/|$)/;

const isWithin = (path: string, directory: string): boolean =>
  `${path}/`.startsWith(directory.endsWith('/') ? directory : `${directory}/`);

/** A read-only mount does not protect a socket: a client can still connect to it and write. */
function mayRead(source: string, { dir, written }: PreviewPaths): boolean {
  const path = posix.normalize(source);
  if (isWithin(path, dir)) return true;
  const isLive = written.some((other) => isWithin(path, other) || isWithin(other, path));
  return STATIC_FILES.test(path) && !/\.sock(et)?$/.test(path) && !isLive;
}

/** Allows a host path that a preview may read. */
const readablePath = (paths: PreviewPaths): KeyRule =>
  allowIf((path) => !path.startsWith('/') || mayRead(path, paths), 'is outside the repository');

function pathInCopy(path: string, { dir, mapPath }: PreviewPaths): string | undefined {
  if (mapPath) return mapPath(path);
  return isWithin(posix.normalize(path), dir) ? path : undefined;
}

/** The rule for the `file` of a config or a secret. */
export const sourceFileRule = (paths: PreviewPaths): KeyRule =>
  byUse({
    preview: readablePath(paths),
    copy: (path) => path && (pathInCopy(String(path), paths) ?? '/dev/null'),
  });

const mountKeys = allowList(
  forKeys('type source target read_only consistency bind volume tmpfs image', allowKey),
);

/** Replaces a bind mount that could lead to live data by an empty volume. */
const mount =
  (paths: PreviewPaths): KeyRule =>
  (value, context) => {
    const { type, source, target, read_only: readOnly } = value as ProjectMount;
    if (type === 'volume' || type === 'tmpfs' || type === 'image') return mountKeys(value, context);
    const path = posix.normalize(source ?? '');
    if (type === 'bind') {
      const own = pathInCopy(path, paths);
      if (own !== undefined) return mountKeys({ ...Object(value), source: own }, context);
      // A copy shows that the app works on a node that does not have the master's files.
      if (context.use === 'preview' && readOnly && mayRead(path, paths)) return mountKeys(value, context);
      if (context.use === 'copy' && COMMON_HOST_PATHS.test(path))
        return { type, source, target, read_only: true };
    }
    paths.onMissing?.(source ?? String(type));
    const message = `The preview mounts an empty volume at ${target} instead of ${source} (\`${context.path}\`).`;
    context.warnings.push(
      createWarning('preview-mount-replaced', { subject: `${context.path}:${target}`, message }),
    );
    return { type: 'volume', target };
  };

/** Entries for the container itself stay. Any other address may be a node or a live server. */
const extraHosts: KeyRule = (value, context) => {
  const entries = Array.isArray(value) ? value : Object.entries(value ?? {}).map((pair) => pair.join('='));
  const isLoopback = (entry: string) => /^[^=:]+[=:](127\.[\d.]+|\[?::1\]?)$/.test(entry);
  omitWithWarning('the addresses may lead to live data')(
    entries.filter((entry) => !isLoopback(entry)),
    context,
  );
  return entries.some(isLoopback) ? entries.filter(isLoopback) : undefined;
};

const logging: KeyRule = (value, context) => {
  const { driver = 'json-file' } = (value ?? {}) as { driver?: string };
  if (['json-file', 'local', 'journald', 'none'].includes(driver)) return value;
  return omitWithWarning("its logs would be mixed with the live app's")(value, context);
};

/** Allows the given modes, and sharing the namespace with another service of the preview. */
const namespace = (...modes: string[]): KeyRule =>
  allowIf((mode) => modes.includes(mode) || mode.startsWith('service:'), HOST_ACCESS);

const without =
  (...excluded: string[]): KeyRule =>
  (value) =>
    value && Object.fromEntries(Object.entries(value).filter(([key]) => !excluded.includes(key)));

/** A copy runs next to live apps, on a node that may have other hardware than the master. */
const nodeResource = byUse({ preview: allowKey, copy: omitWithWarning('it depends on the node') });

const deployOfCopy = allowList({
  ...forKeys('replicas restart_policy', allowKey),
  ...forKeys('endpoint_mode labels mode placement rollback_config update_config', omitKey),
  resources: allowList({ limits: without('devices'), reservations: nodeResource }),
});

/**
 * Returns the allow list for a service of a preview or a copy.
 * @param rename replaces the live app's domains in all strings of a value
 */
export function isolatedServiceRule(paths: PreviewPaths, rename: KeyRule = allowKey): KeyRule {
  const hook = allowList({
    ...forKeys('command environment', rename),
    ...forKeys('user working_dir', allowKey),
    privileged: rejectKey(HOST_ACCESS),
  });
  const build = allowList({
    ...forKeys(
      'dockerfile dockerfile_inline target labels no_cache pull platforms shm_size ulimits',
      allowKey,
    ),
    ...forKeys('cache_from isolation provenance sbom secrets', allowKey),
    ...forKeys('tags cache_to', omitKey),
    ...forKeys('ssh privileged entitlements', rejectKey(HOST_ACCESS)),
    args: rename,
    context: readablePath(paths),
    additional_contexts: forEachValue(readablePath(paths)),
    extra_hosts: extraHosts,
    network: allowIf((mode) => mode === 'none' || mode === 'default', HOST_ACCESS),
  });
  const network = allowList({
    ...forKeys('aliases priority gw_priority interface_name', allowKey),
    ...forKeys('ipv4_address ipv6_address link_local_ips mac_address driver_opts', omitKey),
  });
  return allowList({
    ...forKeys('attach cap_drop configs depends_on develop dns_opt domainname env_file expose', allowKey),
    ...forKeys('extends group_add hostname image init isolation label_file links', allowKey),
    ...forKeys('platform profiles pull_policy pull_refresh_after read_only restart runtime scale', allowKey),
    ...forKeys('secrets stdin_open stop_grace_period stop_signal sysctls tmpfs tty', allowKey),
    ...forKeys('ulimits user working_dir pids_limit shm_size oom_score_adj', allowKey),
    ...forKeys('cpu_count cpu_percent cpu_period cpu_quota cpu_shares cpus', allowKey),
    ...forKeys('mem_limit mem_reservation mem_swappiness memswap_limit', allowKey),
    ...forKeys('annotations blkio_config cgroup_parent cpu_rt_period cpu_rt_runtime', nodeResource),
    ...forKeys('cpuset gpus oom_kill_disable storage_opt', nodeResource),
    ...forKeys('command entrypoint environment healthcheck', rename),
    ...forKeys('container_name mac_address ports', omitKey),
    ...forKeys('post_start pre_stop', forEachItem(hook)),
    ...forKeys(
      'credential_spec device_cgroup_rules devices privileged use_api_socket',
      rejectKey(HOST_ACCESS),
    ),
    ...forKeys('userns_mode uts', rejectKey(HOST_ACCESS)),
    ...forKeys('provider models', rejectKey('runs outside the preview and is shared with the live app')),
    // A copy runs the images that were built for the app.
    build: byUse({ preview: build, copy: without('tags', 'cache_to') }),
    cap_add: allowIf((name) => CAPABILITIES.has(name.toUpperCase().replace(/^CAP_/, '')), HOST_ACCESS),
    cgroup: allowIf((mode) => mode === 'private', HOST_ACCESS),
    deploy: byUse({ preview: allowKey, copy: deployOfCopy }),
    dns: byUse({ preview: allowKey, copy: omitKey }),
    dns_search: omitWithWarning('short names could resolve to live hosts'),
    external_links: omitWithWarning('it links to containers outside the preview'),
    extra_hosts: extraHosts,
    ipc: namespace('none', 'private', 'shareable'),
    labels: without('covey.nodes'),
    logging,
    network_mode: namespace('none'),
    networks: forEachValue(network),
    pid: namespace(),
    security_opt: allowIf(isConfinedSecurityOption, HOST_ACCESS),
    volumes: forEachItem(mount(paths)),
    volumes_from: allowIf((from) => !from.startsWith('container:'), HOST_ACCESS),
  });
}
