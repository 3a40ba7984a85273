import { posix } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { hasKeyTrait } from '../compose/keys.ts';
import type { ProjectModel, ProjectService } from '../compose/model.ts';
import { isClusterNetwork, isProxyNetwork } from '../proxy-networks.ts';
import { subpathOf } from '../settings/data/mount-paths.ts';
import { summaryOf } from '../settings/summary.ts';

/** The compose model of a release with settings, and the directory to which its paths refer. */
export interface ReleaseModel {
  model: ProjectModel;
  dir: string;
}

/** A file or directory of a release that a service mounts. The release itself is `.`. */
export interface MountedPath {
  path: string;
  writable: boolean;
}

/** The key with the digests of a service's stored env files and secrets. See `withValueFileNames`. */
const VALUE_FILES_KEY = 'x-covey-files';

const MAX_LISTED_NAMES = 3;

/** Returns the first few names for a reason, such as `A, B, C and 2 more`. */
export function listNames(names: readonly string[]): string {
  const others = names.length - MAX_LISTED_NAMES;
  return `${names.slice(0, MAX_LISTED_NAMES).join(', ')}${others > 0 ? ` and ${others} more` : ''}`;
}

/** Returns a path relative to the release directory, or undefined if it is outside. */
function pathInRelease(path: unknown, dir: string): string | undefined {
  if (typeof path !== 'string') return undefined;
  const normal = posix.resolve('/', path);
  return normal === dir ? '.' : subpathOf(dir, normal);
}

/** Returns the definitions of the secrets or configs that a service uses. */
function usedSources(model: ProjectModel, service: ProjectService, section: 'secrets' | 'configs') {
  return (service[section] ?? []).map((reference) => ({
    reference,
    definition: model[section]?.[reference.source],
  }));
}

/** Returns the paths of the source that a service mounts, including its secrets and configs. */
export function mountedPathsOf({ model, dir }: ReleaseModel, name: string): MountedPath[] {
  const service = model.services[name] ?? {};
  const binds = (service.volumes ?? [])
    .filter(({ type }) => type === 'bind')
    .map(({ source, read_only: readOnly }) => ({ source, writable: !readOnly }));
  const files = [...usedSources(model, service, 'secrets'), ...usedSources(model, service, 'configs')].map(
    ({ definition }) => ({ source: definition?.file, writable: false }),
  );
  return [...binds, ...files].flatMap(({ source, writable }) => {
    const path = pathInRelease(source, dir);
    // covey mounts data files through links in `.git`.
    return path === undefined || path.startsWith('.git/') ? [] : [{ path, writable }];
  });
}

/** Returns the path of the source from which a service is built, or undefined if there is none. */
export const buildContextOf = ({ model, dir }: ReleaseModel, name: string): string | undefined =>
  pathInRelease(model.services[name]?.build?.context, dir);

/** Returns the key of the proxies' network, if covey could have connected the service to it. */
function proxyNetworkKeyOf(model: ProjectModel, { networks }: ProjectService): string | undefined {
  const keys = Object.keys(networks ?? {});
  const key = keys.find((each) => isProxyNetwork(model, each));
  return key !== undefined && keys.length > 1 && networks?.[key] === null ? key : undefined;
}

/** Returns whether a service gets or loses its connection to the proxies, which needs no restart. */
export function proxyNetworkChangeOf(
  name: string,
  { model: next }: ReleaseModel,
  { model: running }: ReleaseModel,
): 'joins' | 'leaves' | undefined {
  const isJoined = (model: ProjectModel) =>
    proxyNetworkKeyOf(model, model.services[name] ?? {}) !== undefined;
  if (isJoined(next) === isJoined(running)) return undefined;
  return isJoined(next) ? 'joins' : 'leaves';
}

/** Whether a routed service changes between `cluster_default` and the app's own proxy network. */
export function switchesProxyNetwork(name: string, ...releases: [ReleaseModel, ReleaseModel]): boolean {
  const [one, other] = releases.map(({ model }) => {
    const key = proxyNetworkKeyOf(model, model.services[name] ?? {});
    return key === undefined ? undefined : isClusterNetwork(model, key);
  });
  return one !== undefined && other !== undefined && one !== other;
}

/** Returns network name -> the settings of a service on it, without the network that covey adds for a route. */
export function networkAttachmentsOf(model: ProjectModel, name: string): Record<string, unknown> {
  const service = model.services[name] ?? {};
  const proxyNetwork = proxyNetworkKeyOf(model, service);
  const entries = Object.entries(service.networks ?? {})
    .filter(([key]) => key !== proxyNetwork)
    .map(([key, attachment]) => [model.networks?.[key]?.name ?? key, attachment]);
  return Object.fromEntries(entries);
}

/** Returns everything in the model that defines a service's containers, by key of the compose file. */
function definitionOf({ model, dir }: ReleaseModel, name: string): Record<string, unknown> {
  const service = model.services[name] ?? {};
  const relative = (path: unknown) => pathInRelease(path, dir) ?? path;
  const paths = summaryOf(model)?.paths ?? [];
  const isRelevant = (key: string) =>
    key === VALUE_FILES_KEY || !(key.startsWith('x-') || hasKeyTrait('services.*', key, 'no-restart'));
  const volumes = (service.volumes ?? []).map((mount) => {
    if (mount.type === 'bind') {
      const source = relative(mount.source);
      // Code may move between the release and a volume.
      return { ...mount, source, storage: paths.find((each) => each.source === source)?.volume };
    }
    // Labels set the schedules of a volume, and Docker never changes an existing one.
    const { labels: _, ...definition } = model.volumes?.[mount.source ?? ''] ?? {};
    return { ...mount, definition };
  });
  const sourcesOf = (section: 'secrets' | 'configs') =>
    usedSources(model, service, section).map(({ reference, definition }) => ({
      reference,
      definition: { ...definition, file: relative(definition?.file) },
    }));
  return {
    ...Object.fromEntries(Object.entries(service).filter(([key]) => isRelevant(key))),
    volumes,
    networks: networkAttachmentsOf(model, name),
    secrets: sourcesOf('secrets'),
    configs: sourcesOf('configs'),
  };
}

function differingKeys(one: object | null | undefined, other: object | null | undefined): string[] {
  const [first, second] = [new Map(Object.entries(one ?? {})), new Map(Object.entries(other ?? {}))];
  const keys = new Set([...first.keys(), ...second.keys()]);
  return [...keys].filter((key) => !isDeepStrictEqual(first.get(key), second.get(key))).sort();
}

/** Returns how the configuration of a service differs. The phrases never contain a value. */
export function configurationChangesOf(name: string, next: ReleaseModel, running: ReleaseModel): string[] {
  const keys = differingKeys(definitionOf(next, name), definitionOf(running, name));
  const variables = differingKeys(
    next.model.services[name]?.environment,
    running.model.services[name]?.environment,
  );
  const others = keys.filter((key) => key !== 'environment' && key !== VALUE_FILES_KEY);
  return [
    ...(variables.length > 0 ? [`environment changed (${listNames(variables)})`] : []),
    ...(keys.includes(VALUE_FILES_KEY) ? ['a mounted env file or secret changed'] : []),
    ...(others.length > 0 ? [`configuration changed (${listNames(others)})`] : []),
  ];
}

/** Returns a network whose definition has changed. Compose stops all its containers to recreate it. */
export function findChangedNetwork({ model: next }: ReleaseModel, { model: running }: ReleaseModel) {
  return Object.keys(next.networks ?? {}).find((key) => {
    const before = running.networks?.[key];
    return before !== undefined && !isDeepStrictEqual(before, next.networks?.[key]);
  });
}

/** Returns the entries of a service's `depends_on`. */
export const dependencyEntriesOf = ({ depends_on: all }: ProjectService) =>
  Object.entries(all ?? {}).map(([service, entry]) => ({
    service,
    condition: entry?.condition,
    restart: entry?.restart,
  }));

/** Returns the services whose namespaces or mounts a service uses. It refers to their containers. */
export function attachedServicesOf(service: ProjectService): string[] {
  const namespaces = [service.network_mode, service.pid, service.ipc].flatMap(
    (mode) => /^service:(.+)$/.exec(String(mode))?.[1] ?? [],
  );
  const mounts = (service.volumes_from ?? []).filter((source) => !source.startsWith('container:'));
  return [...namespaces, ...mounts.map((source) => source.replace(/:.*/, ''))];
}
