import { posix } from 'node:path';
import { z } from 'zod';
import { allowedHostsOf } from '../../app/definition/allowed-hosts.ts';
import { VOLUME_LINKS_DIRECTORY } from '../../app/settings/data/file-volumes.ts';
import { subpathOf } from '../../app/settings/data/mount-paths.ts';
import { retainedImageId, retainedImageName } from '../images/image-name.ts';
import {
  NO_EXTERNAL_DNS,
  OFFLINE_KEY,
  type OfflineProject,
  offlineNetworkDefinition,
  relayLinks,
} from '../offline/model.ts';
import { COPY_SUBNET } from '../offline/subnets.ts';
import { isConfinedSecurityOption } from '../preview/service-rules.ts';
import { IMAGE_LABEL, LOWEST_PRIORITY } from './pinned.ts';
import { requiredSecretFiles } from './release-secrets.ts';
import type { SecretFile } from './secret-files.ts';

/**
 * The compose project of an isolated copy of an app, and the name of its only
 * network. It cannot collide with an app's project, which never contains a "-".
 */
export const COPY_PROJECT = 'covey-proof';

/**
 * The service keys that the copy inherits unchanged. `isolateService` rewrites a few more. The
 * other compose keys reach outside the copy: ports, devices, further privileges, the host's
 * namespaces.
 */
const INHERITED_KEYS = [
  ...['command', 'depends_on', 'entrypoint', 'environment', 'healthcheck', 'hostname', 'image', 'init'],
  ...['links', 'mem_limit', 'mem_reservation', 'memswap_limit', 'cpus', 'pids_limit', 'platform'],
  ...['profiles', 'pull_policy', 'read_only', 'runtime', 'secrets', 'configs', 'shm_size'],
  ...['stdin_open', 'stop_grace_period', 'stop_signal', 'sysctls', 'tmpfs', 'tty', 'ulimits', 'user'],
  ...['cap_drop', 'group_add', 'working_dir'],
];

/** Capabilities that affect only the container. Docker grants most of them by default. */
const CONFINED_CAPABILITIES = [
  ...['AUDIT_WRITE', 'CHOWN', 'DAC_OVERRIDE', 'FOWNER', 'FSETID', 'IPC_LOCK', 'KILL', 'NET_BIND_SERVICE'],
  ...['SETFCAP', 'SETGID', 'SETPCAP', 'SETUID', 'SYS_CHROOT'],
];

/** Host paths that exist on every machine and never contain app data. */
const COMMON_HOST_PATHS =
  /^\/(etc\/(localtime|timezone|ssl\/certs|ca-certificates)|usr\/share\/zoneinfo)(\/|$)/;

const text = z.string().nullish();
const texts = z.array(z.string()).nullish();
const serviceNetwork = z.looseObject({ aliases: texts }).nullable();

const mount = z.looseObject({ type: z.string(), source: text, target: text });

const service = z.looseObject({
  container_name: text,
  network_mode: text,
  networks: z.record(z.string(), serviceNetwork).nullish(),
  restart: text,
  scale: z.number().nullish(),
  image: text,
  labels: z.record(z.string(), z.string()).nullish(),
  cap_add: texts,
  security_opt: texts,
  post_start: z.array(z.looseObject({})).nullish(),
  volumes_from: texts,
  env_file: z.array(z.looseObject({ path: z.string() })).nullish(),
  volumes: z.array(mount).nullish(),
  deploy: z
    .looseObject({
      replicas: z.number().nullish(),
      restart_policy: z.looseObject({ condition: text }).nullish(),
      resources: z.looseObject({ limits: z.looseObject({}).nullish() }).nullish(),
    })
    .nullish(),
});

const file = z.looseObject({ file: text });

const config = z.looseObject({
  services: z.record(z.string(), service),
  volumes: z.record(z.string(), z.looseObject({ name: text }).nullable()).nullish(),
  secrets: z.record(z.string(), file).nullish(),
  configs: z.record(z.string(), file).nullish(),
  'x-covey-source': z.looseObject({}).optional(),
});

/** The paths that the copy uses instead of the app's own. */
export interface CopyPaths {
  /** The app's compose project. */
  project: string;
  /** The release directory that the compose file refers to, and the one of the copy. */
  release: { original: string; copy: string };
  /** Full volume name -> the directory with its data. All other volumes start empty. */
  volumes: ReadonlyMap<string, string>;
  /** The directory that contains the secret files of each project. */
  secrets: string;
  /** The path of an empty file. */
  emptyFile: string;
  /** Paths in the copy's release directory that lead out of it through a symbolic link. */
  leaving?: ReadonlySet<string>;
}

interface IsolationOptions {
  /** The services that get no container. */
  stoppedServices?: readonly string[] | undefined;
  /** If true, the copy can reach the hosts that the release allows for rehearsals. */
  allowsHosts?: boolean | undefined;
}

export interface IsolatedCopy {
  /** The compose model to start. */
  config: unknown;
  /** Image name in the copy -> image name in the app. */
  images: ReadonlyMap<string, string>;
  /** The secret files that must exist before the copy starts. */
  secrets: SecretFile[];
  /** Host paths that the app uses. No backup or replica contains them, so they are empty in the copy. */
  missing: string[];
}

/**
 * Converts a pinned release into an isolated copy with its own project, network and volumes. Only
 * the node can reach the copy, and the copy can reach nothing.
 */
export function createIsolatedCopy(
  pinned: unknown,
  paths: CopyPaths,
  { stoppedServices = [], allowsHosts }: IsolationOptions = {},
): IsolatedCopy {
  const hosts = allowsHosts ? allowedHostsOf(pinned) : [];
  const offline: OfflineProject = { key: 'default', network: COPY_PROJECT, subnet: COPY_SUBNET, hosts };
  const { services, volumes, secrets, configs, 'x-covey-source': source } = config.parse(pinned);
  const { tenant: _, ...sourceWithoutTenant } = source ?? {};
  const missing = new Set<string>();
  const images = new Map<string, string>();
  for (const { image } of Object.values(services)) {
    const id = image && retainedImageId(image);
    if (id) images.set(retainedImageName(COPY_PROJECT, id), image);
  }
  const mapReleasePath = createPathMapper(paths);
  // The release's own link to the volume of a data file leads to the live data.
  const mapPath: MapPath = (path) => {
    const inLinks = subpathOf(posix.join(paths.release.original, VOLUME_LINKS_DIRECTORY), path);
    if (inLinks === undefined) return mapReleasePath(path);
    const directory = paths.volumes.get(volumes?.[posix.dirname(inLinks)]?.name ?? '');
    return directory && posix.join(directory, posix.basename(inLinks));
  };
  const mapFileSources = (declared: z.output<typeof config>['secrets']) =>
    Object.fromEntries(
      Object.entries(declared ?? {}).map(([key, { file: path, name: __, ...rest }]) => {
        if (!path) return [key, rest];
        const to = mapPath(path);
        if (to === undefined) missing.add(path);
        return [key, { file: to ?? paths.emptyFile }];
      }),
    );
  const entries = Object.entries(services).map(([name, each]) => {
    const mounts = (each.volumes ?? []).map((one) => isolateMount(one, mapPath, missing));
    const declared = stoppedServices.includes(name) ? { ...each, scale: 0 } : each;
    return [
      name,
      { ...isolateService(name, declared, paths, mapPath, relayLinks(offline)), volumes: mounts },
    ];
  });
  const copyVolumes = Object.entries(volumes ?? {}).map(([key, declared]) => {
    const device = paths.volumes.get(declared?.name ?? key);
    const options = { type: 'none', o: 'bind', device };
    return [key, device === undefined ? {} : { driver: 'local', driver_opts: options }];
  });
  return {
    config: {
      name: COPY_PROJECT,
      services: Object.fromEntries(entries),
      networks: { default: offlineNetworkDefinition(COPY_PROJECT) },
      [OFFLINE_KEY]: offline,
      volumes: Object.fromEntries(copyVolumes),
      secrets: mapFileSources(secrets),
      configs: mapFileSources(configs),
      ...(source && { 'x-covey-source': sourceWithoutTenant }),
    },
    images,
    secrets: requiredSecretFiles(pinned).map((each) => ({ ...each, path: mapPath(each.path) ?? each.path })),
    missing: [...missing].sort(),
  };
}

type MapPath = (path: string) => string | undefined;

/**
 * Returns a function that maps a path of the app to the copy's path, or to undefined if the copy
 * has no equivalent.
 */
function createPathMapper({ project, release, secrets, leaving: escaping }: CopyPaths): MapPath {
  const directories = [
    { was: release.original, is: release.copy },
    { was: posix.join(secrets, project), is: posix.join(secrets, COPY_PROJECT) },
  ];
  return (path) => {
    const normalized = posix.normalize(path);
    const found = directories.find(({ was }) => normalized === was || normalized.startsWith(`${was}/`));
    const mapped = found && `${found.is}${normalized.slice(found.was.length)}`;
    return mapped && escaping?.has(mapped) ? undefined : mapped;
  };
}

function isolateService(
  name: string,
  declared: z.output<typeof service>,
  { project }: CopyPaths,
  mapPath: MapPath,
  links: readonly string[],
): object {
  const { deploy, networks, network_mode: mode, labels, image, container_name: containerName } = declared;
  const inherited = Object.entries(declared).filter(([key]) => INHERITED_KEYS.includes(key));
  // The app may connect to these container names. They become aliases, because the live app's
  // containers may have the names on this node.
  const names = [`${project}-${name}-1`, `${project}_${name}_1`, ...(containerName ? [containerName] : [])];
  const aliases = Object.values(networks ?? {}).flatMap((each) => each?.aliases ?? []);
  const hasNoOwnNetwork = mode === 'none' || mode?.startsWith('service:');
  const policy = declared.restart ?? deploy?.restart_policy?.condition ?? 'no';
  const limits = deploy?.resources?.limits;
  const { devices: _, ...amounts } = limits ?? {};
  const id = image && retainedImageId(image);
  return {
    ...Object.fromEntries(inherited),
    ...(id && { image: retainedImageName(COPY_PROJECT, id) }),
    ...(labels?.[IMAGE_LABEL] && { labels: { [IMAGE_LABEL]: labels[IMAGE_LABEL] } }),
    ...(hasNoOwnNetwork
      ? { network_mode: mode }
      : { networks: { default: { aliases: [...new Set([...names, ...aliases])] } } }),
    ...(!hasNoOwnNetwork && { ...NO_EXTERNAL_DNS, ...(links.length > 0 && { external_links: links }) }),
    // Some services wait for others by failing and restarting. With `on-failure`, the copy still
    // stays down after the node reboots.
    restart: ['no', 'none'].includes(policy) ? 'no' : 'on-failure',
    ...((declared.scale ?? deploy?.replicas) === 0 && { scale: 0 }),
    ...(limits && { deploy: { resources: { limits: amounts } } }),
    ...(declared.cap_add && {
      cap_add: declared.cap_add.filter((each) => CONFINED_CAPABILITIES.includes(each)),
    }),
    ...(declared.security_opt && { security_opt: declared.security_opt.filter(isConfinedSecurityOption) }),
    // A hook may migrate the data.
    ...(declared.post_start && {
      post_start: declared.post_start.map(({ privileged: __, ...hook }) => hook),
    }),
    ...(declared.volumes_from && {
      volumes_from: declared.volumes_from.filter((each) => !each.startsWith('container:')),
    }),
    ...(declared.env_file && {
      env_file: declared.env_file.map(({ path, ...rest }) => ({ ...rest, path: mapPath(path) ?? path })),
    }),
    ...LOWEST_PRIORITY,
    logging: { driver: 'json-file', options: { 'max-size': '10m', 'max-file': '1' } },
  };
}

/** Returns the copy's mount. An empty volume replaces a host path, so the node's files are safe. */
function isolateMount(declared: z.output<typeof mount>, mapPath: MapPath, missing: Set<string>): object {
  const { type, source, target } = declared;
  if (type === 'volume' || type === 'tmpfs') return declared;
  const to = type === 'bind' && source ? mapPath(source) : undefined;
  if (to !== undefined) return { ...declared, source: to };
  if (type === 'bind' && source && COMMON_HOST_PATHS.test(posix.normalize(source)))
    return { type, source, target, read_only: true };
  missing.add(source ?? type);
  return { type: 'volume', target };
}
