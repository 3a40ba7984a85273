import { posix } from 'node:path';
import { hasKeyTrait } from '../../app/compose/keys.ts';
import type { ProjectModel, ProjectMount, ProjectService } from '../../app/compose/model.ts';
import { allowedHostsOf } from '../../app/definition/allowed-hosts.ts';
import { escapeText } from '../../app/definition/model-text.ts';
import { VOLUME_LINKS_DIRECTORY } from '../../app/settings/data/file-volumes.ts';
import { subpathOf } from '../../app/settings/data/mount-paths.ts';
import { asObject } from '../../lib/json.ts';
import type { Problem } from '../../lib/problem.ts';
import { retainedImageId, retainedImageName } from '../images/image-name.ts';
import {
  NO_EXTERNAL_DNS,
  OFFLINE_KEY,
  type OfflineProject,
  offlineNetworkDefinition,
  type RelayedHost,
  relayLinks,
} from '../offline/model.ts';
import { COPY_SUBNET } from '../offline/subnets.ts';
import { isolatedServiceRule } from '../preview/service-rules.ts';
import { isScoped } from '../scoped-names.ts';
import { IMAGE_LABEL, LOWEST_PRIORITY } from './pinned.ts';
import { requiredSecretFiles } from './release-secrets.ts';
import type { SecretFile } from './secret-files.ts';

/**
 * The compose project of an isolated copy of an app, and the name of its only
 * network. It cannot collide with an app's project, which never contains a "-".
 */
export const COPY_PROJECT = 'covey-proof';

/** The links between the copies of linked apps. Each copy is a project with a network of the same name. */
export interface CopyLinks {
  outgoing: RelayedHost[];
  /** The names under which other copies reach the services. */
  incoming: { host: string; service: string }[];
}

const isUnusedKey = (key: string): boolean =>
  key.startsWith('x-') || hasKeyTrait('services.*', key, 'not-temporary');

/** The paths that the copy uses instead of the app's own. */
export interface CopyPaths {
  /** The app's compose project. */
  project: string;
  /** The release directory that the compose file refers to, and the one of the copy. */
  release: { original: string; copy: string };
  /** Full volume name -> the directory with its data. All other volumes start empty. */
  volumes: ReadonlyMap<string, string>;
  /** The Docker volume of a part -> its path in one of those directories. */
  parts?: ReadonlyMap<string, string>;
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
  /** The compose project of the copy. Default: `COPY_PROJECT` */
  project?: string;
  links?: CopyLinks;
}

export interface IsolatedCopy {
  /** The compose model to start. */
  config: ProjectModel;
  /** Image name in the copy -> image name in the app. */
  images: ReadonlyMap<string, string>;
  /** The secret files that must exist before the copy starts. */
  secrets: SecretFile[];
  /** Host paths that the app uses. No backup or replica contains them, so they are empty in the copy. */
  missing: string[];
  /** The compose keys that the copy runs without, such as `services.db.mac_address`. */
  omitted: string[];
}

/**
 * Converts a pinned release into an isolated copy with its own project, network and volumes. Only
 * the node can reach the copy, and the copy can reach nothing.
 */
export function createIsolatedCopy(
  pinned: ProjectModel,
  paths: CopyPaths,
  { stoppedServices = [], allowsHosts, project = COPY_PROJECT, links }: IsolationOptions = {},
): IsolatedCopy {
  const hosts = [...(allowsHosts ? allowedHostsOf(pinned) : []), ...(links?.outgoing ?? [])];
  const subnet = project === COPY_PROJECT && { subnet: COPY_SUBNET };
  const offline: OfflineProject = { key: 'default', network: project, ...subnet, hosts };
  const { services, volumes, secrets, configs, 'x-covey-source': source } = pinned;
  const { tenant: _, ...sourceWithoutTenant } = asObject(source);
  const missing = new Set<string>();
  const images = new Map<string, string>();
  for (const { image } of Object.values(services)) {
    const id = image && retainedImageId(image);
    if (id) images.set(retainedImageName(project, id), image);
  }
  const mapReleasePath = createPathMapper(paths, project);
  // The release's own link to the volume of a data file leads to the live data.
  const mapPath: MapPath = (path) => {
    const inLinks = subpathOf(posix.join(paths.release.original, VOLUME_LINKS_DIRECTORY), path);
    if (inLinks === undefined) return mapReleasePath(path);
    const directory = paths.volumes.get(volumes?.[posix.dirname(inLinks)]?.name ?? '');
    return directory && posix.join(directory, posix.basename(inLinks));
  };
  const mapFileSources = (declared: ProjectModel['secrets']) =>
    Object.fromEntries(
      Object.entries(declared ?? {}).map(([key, each]) => {
        const { file: path, name: __, ...rest } = each ?? {};
        if (!path) return [key, rest];
        const to = mapPath(path);
        if (to === undefined) missing.add(path);
        return [key, { file: to ?? paths.emptyFile }];
      }),
    );
  const onMissing = (path: string) => missing.add(path);
  const rule = isolatedServiceRule({ dir: paths.release.original, written: [], mapPath, onMissing });
  // A part may be a file, which the `local` driver cannot provide.
  const mountPart = (mount: ProjectMount): ProjectMount => {
    const path = mount.type === 'volume' && paths.parts?.get(volumes?.[mount.source ?? '']?.name ?? '');
    const { volume: _, ...others } = mount;
    return path ? { ...others, type: 'bind', source: escapeText(path) } : mount;
  };
  const warnings: Problem[] = [];
  const entries = Object.entries(services).map(([name, declared]) => {
    const context = { use: 'copy' as const, path: `services.${name}`, warnings, refusals: [] };
    // covey's own links only keep the names of apps apart, which the copy's network does too.
    const externalLinks = declared.external_links?.filter((link) => !isScoped(paths.project, link));
    const isolated = rule({ ...declared, external_links: externalLinks }, context) as ProjectService;
    isolated.volumes &&= isolated.volumes.map(mountPart);
    if (stoppedServices.includes(name)) isolated.scale = 0;
    // The app may connect to these container names. They become aliases, because the live app's
    // containers may have the names on this node.
    const names = [`${paths.project}-${name}-1`, `${paths.project}_${name}_1`];
    if (declared.container_name) names.push(declared.container_name);
    names.push(...(links?.incoming ?? []).flatMap(({ host, service }) => (service === name ? host : [])));
    return [name, toTemporaryService(isolated, { project, names, mapPath, links: relayLinks(offline) })];
  });
  const copyVolumes = Object.entries(volumes ?? {}).map(([key, declared]) => {
    const device = paths.volumes.get(declared?.name ?? key);
    const options = { type: 'none', o: 'bind', device };
    return [key, device === undefined ? {} : { driver: 'local', driver_opts: options }];
  });
  return {
    config: {
      name: project,
      services: Object.fromEntries(entries),
      networks: { default: offlineNetworkDefinition(project) },
      [OFFLINE_KEY]: offline,
      volumes: Object.fromEntries(copyVolumes),
      secrets: mapFileSources(secrets),
      configs: mapFileSources(configs),
      ...(source !== undefined && { 'x-covey-source': sourceWithoutTenant }),
    },
    images,
    secrets: requiredSecretFiles(pinned).map((each) => ({ ...each, path: mapPath(each.path) ?? each.path })),
    missing: [...missing].sort(),
    // The program cannot notice another log driver.
    omitted: warnings.flatMap(({ reason, subject = '' }) =>
      reason === 'preview-key-omitted' && !subject.endsWith('.logging') ? subject : [],
    ),
  };
}

type MapPath = (path: string) => string | undefined;

/**
 * Returns a function that maps a path of the app to the copy's path, or to undefined if the copy
 * has no equivalent.
 */
function createPathMapper(
  { project, release, secrets, leaving: escaping }: CopyPaths,
  copyProject: string,
): MapPath {
  const directories = [
    { was: release.original, is: release.copy },
    { was: posix.join(secrets, project), is: posix.join(secrets, copyProject) },
  ];
  return (path) => {
    const normalized = posix.normalize(path);
    const found = directories.find(({ was }) => normalized === was || normalized.startsWith(`${was}/`));
    const mapped = found && `${found.is}${normalized.slice(found.was.length)}`;
    return mapped && escaping?.has(mapped) ? undefined : mapped;
  };
}

/** Moves an isolated service into the copy's project, where it has one container of the lowest priority. */
function toTemporaryService(
  isolated: ProjectService,
  {
    project,
    names,
    mapPath,
    links,
  }: { project: string; names: readonly string[]; mapPath: MapPath; links: readonly string[] },
): ProjectService {
  const { deploy, networks, network_mode: mode, labels, image } = isolated;
  const aliases = Object.values(networks ?? {}).flatMap((each) => each?.aliases ?? []);
  const policy = isolated.restart ?? deploy?.restart_policy?.condition ?? 'no';
  const limits = deploy?.resources?.limits;
  const id = image && retainedImageId(image);
  return {
    ...Object.fromEntries(Object.entries(isolated).filter(([key]) => !isUnusedKey(key))),
    ...(id && { image: retainedImageName(project, id) }),
    ...(labels?.[IMAGE_LABEL] && { labels: { [IMAGE_LABEL]: labels[IMAGE_LABEL] } }),
    ...(!mode && {
      networks: { default: { aliases: [...new Set([...names, ...aliases])] } },
      ...NO_EXTERNAL_DNS,
      ...(links.length > 0 && { external_links: [...links] }),
    }),
    // Some services wait for others by failing and restarting. With `on-failure`, the copy still
    // stays down after the node reboots.
    restart: ['no', 'none'].includes(policy) ? 'no' : 'on-failure',
    ...((isolated.scale ?? deploy?.replicas) === 0 && { scale: 0 }),
    ...(limits && { deploy: { resources: { limits } } }),
    ...(isolated.env_file && {
      env_file: isolated.env_file.map((each) =>
        typeof each === 'string'
          ? (mapPath(each) ?? each)
          : { ...each, path: mapPath(each.path) ?? each.path },
      ),
    }),
    ...LOWEST_PRIORITY,
    logging: { driver: 'json-file', options: { 'max-size': '10m', 'max-file': '1' } },
  };
}
