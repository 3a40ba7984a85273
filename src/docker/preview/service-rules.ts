// The checks of service keys for previews, rehearsals, failover tests and backup verifications.

import { posix } from 'node:path';
import type { CheckedKey } from '../../app/compose/keys.ts';
import { HOST_ACCESS } from '../../app/compose/keys.ts';
import { extraHostsOf, type ProjectMount, type ProjectService } from '../../app/compose/model.ts';
import { createWarning } from '../../lib/warnings.ts';
import {
  allowIf,
  allowKey,
  allowList,
  byUse,
  copyRulesAt,
  forEachItem,
  forEachValue,
  type KeyRule,
  nodeResource,
  omitKey,
  omitWithWarning,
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

/** Replaces a bind mount that could lead to live data by an empty volume. */
const mount =
  (paths: PreviewPaths, mountKeys: KeyRule): KeyRule =>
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
  const entries = extraHostsOf({ extra_hosts: value as ProjectService['extra_hosts'] });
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
  allowIf((mode) => modes.includes(mode) || mode.startsWith('service:'), HOST_ACCESS.reject);

const without =
  (...excluded: string[]): KeyRule =>
  (value) =>
    value && Object.fromEntries(Object.entries(value).filter(([key]) => !excluded.includes(key)));

/**
 * Returns the allow list for a service of a preview or a copy.
 * @param rename replaces the live app's domains in all strings of a value
 */
export function isolatedServiceRule(paths: PreviewPaths, rename: KeyRule = allowKey): KeyRule {
  const build = allowList(
    copyRulesAt(
      'services.*.build',
      {
        context: readablePath(paths),
        additional_contexts: forEachValue(readablePath(paths)),
        extra_hosts: extraHosts,
        network: allowIf((mode) => mode === 'none' || mode === 'default', HOST_ACCESS.reject),
      },
      rename,
    ),
  );
  const resources = allowList({ limits: without('devices'), reservations: nodeResource });
  const deploy = allowList(copyRulesAt('services.*.deploy', { resources }, rename));
  const checks: Record<CheckedKey<'services.*', 'copy'>, KeyRule> = {
    // A copy runs the images that were built for the app.
    build: byUse({ preview: build, copy: without('tags', 'cache_to') }),
    cap_add: allowIf((name) => CAPABILITIES.has(name.toUpperCase().replace(/^CAP_/, '')), HOST_ACCESS.reject),
    cgroup: allowIf((mode) => mode === 'private', HOST_ACCESS.reject),
    deploy: byUse({ preview: allowKey, copy: deploy }),
    dns: byUse({ preview: allowKey, copy: omitKey }),
    extra_hosts: extraHosts,
    ipc: namespace('none', 'private', 'shareable'),
    labels: without('covey.nodes'),
    logging,
    network_mode: namespace('none'),
    networks: forEachValue(allowList(copyRulesAt('services.*.networks.*', {}, rename))),
    pid: namespace(),
    post_start: forEachItem(allowList(copyRulesAt('services.*.post_start.*', {}, rename))),
    pre_stop: forEachItem(allowList(copyRulesAt('services.*.pre_stop.*', {}, rename))),
    security_opt: allowIf(isConfinedSecurityOption, HOST_ACCESS.reject),
    volumes: forEachItem(mount(paths, allowList(copyRulesAt('services.*.volumes.*', {}, rename)))),
    volumes_from: allowIf((from) => !from.startsWith('container:'), HOST_ACCESS.reject),
  };
  return allowList(copyRulesAt('services.*', checks, rename));
}
