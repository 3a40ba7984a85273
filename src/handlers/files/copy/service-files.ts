import { lstat } from 'node:fs/promises';
import { posix } from 'node:path';
import { snapshottedVolumes } from '../../../app/definition/schedules.ts';
import { projectOf } from '../../../app/identity.ts';
import { deployDirectory } from '../../../app/record.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { type ExistingRecord, findApp, loadRecords } from '../../../cluster/records.ts';
import type { Compose } from '../../../docker/compose/compose.ts';
import { withVolumeParts } from '../../../docker/compose/settings/volume-mounts.ts';
import type { Engine } from '../../../docker/engine.ts';
import { CoveyError, serviceNotFoundError } from '../../../lib/errors.ts';
import {
  type ExistingFile,
  inspectTreeFile,
  openDirectory,
  openParentOf,
  type TreeRoot,
} from '../../../lib/file-copy/directory.ts';
import {
  appendPath,
  type ByteString,
  byteStringToText,
  quotePath,
  toByteString,
} from '../../../lib/file-copy/entries.ts';
import { describeFileError } from '../../../lib/file-copy/file-errors.ts';
import { isDirectory } from '../../../lib/files.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import type { VolumeStore } from '../../../volumes/store.ts';
import type { ContainerArchives } from './container-archives.ts';
import { withDataFileVolumes } from './data-files.ts';
import { type DeclaredMounts, mountContaining, mountsOfComposeModel, type ServiceMount } from './mounts.ts';

export interface ServiceFileDeps extends Pick<ClusterContext, 'node' | 'kv' | 'deployRoot'> {
  docker: Pick<Engine, 'containers' | 'localVolume'>;
  compose: Pick<Compose, 'config'>;
  store: Pick<VolumeStore, 'volumePath'>;
  archives: ContainerArchives;
}

/**
 * The files of a service as its container sees them. Volumes are accessed directly, so they need no
 * container. All other paths go through Docker. Paths are absolute and have no links in them.
 */
export interface ServiceFiles {
  app: ExistingRecord;
  service: string;
  mounts: DeclaredMounts;
  /** Returns the ID of the container. @throws CoveyError `refused` if there is none */
  containerFor(path: ByteString): string;
  /** Opens the parent of a path in a volume that this peer can see. Returns undefined otherwise. */
  openInVolume(path: ByteString): Promise<(TreeRoot & AsyncDisposable) | undefined>;
  /** Returns a value that changes if the volume that contains the path is replaced. */
  identifyVolume(path: ByteString): Promise<string | undefined>;
  /** Returns undefined if the path does not exist. @throws CoveyError `refused` for a tmpfs */
  inspect(path: ByteString): Promise<ExistingFile | undefined>;
}

export interface ServiceSelector {
  app: string;
  service: string;
  /** The tenant who must own the app, or an empty string. */
  tenant: string;
}

/**
 * Reads the current record of an app whose master is this node.
 * @throws CoveyError `not-found`, or `refused` if the app has moved
 */
export async function loadLocalApp(
  { node, kv }: Pick<ServiceFileDeps, 'node' | 'kv'>,
  { app, tenant }: ServiceSelector,
  signal: AbortSignal,
): Promise<ExistingRecord> {
  const records = await loadRecords(kv, signal);
  const own = records.readable.filter(({ record }) => record.owner === tenant);
  const existing = findApp(tenant === '' ? records : { readable: own, unreadable: [] }, app);
  const { master } = existing.record;
  if (master === node) return existing;
  throw new CoveyError(
    'refused',
    `${app} moved from ${node} to ${master} during the copy. No file was changed.`,
    {
      hint: 'Run the command again.',
    },
  );
}

/** @throws CoveyError those of `loadLocalApp`, and `not-found` or `invalid` for the service */
export async function openServiceFiles(
  deps: ServiceFileDeps,
  selector: ServiceSelector,
  signal: AbortSignal,
): Promise<ServiceFiles> {
  const app = await loadLocalApp(deps, selector, signal);
  const { service, container, mounts: declared } = await findService(deps, app, selector.service, signal);
  const mounts = withDataFileVolumes(app, declared);
  const volumeDirectories = await findVolumeDirectories(deps, app, mounts, signal);

  function containerFor(path: ByteString): string {
    if (container !== undefined) return container;
    const targets = [...volumeDirectories.keys()].map(({ target }) => byteStringToText(target));
    throw new CoveyError(
      'refused',
      `Cannot access ${quotePath(path)}: service ${service} of ${app.name} has no container on ${deps.node}.`,
      {
        hint: `Run \`covey start ${app.name}\` first${targets.length > 0 ? `, or use a path in one of its volumes: ${targets.join(', ')}` : ''}.`,
      },
    );
  }

  async function inVolume<T>(path: ByteString, work: (volume: TreeRoot, relative: ByteString) => Promise<T>) {
    const mount = mountContaining(mounts, path);
    const directory = volumeDirectories.get(mount);
    if (directory === undefined) return undefined;
    if (!(await isDirectory(directory)))
      throw new CoveyError('refused', `Volume ${mount.volume} is missing on ${deps.node}.`, {
        hint: `Run \`covey app show ${app.name}\` to see the app's state and problems.`,
      });
    try {
      await using parent = await openDirectory(Buffer.from(`${posix.dirname(directory)}/.`));
      const relative = appendPath(mount.subpath, posix.relative(mount.target, path));
      return { result: await work({ parent, name: toByteString(posix.basename(directory)) }, relative) };
    } catch (thrown) {
      throw describeFileError(thrown, 'read', path);
    }
  }

  async function inspect(path: ByteString): Promise<ExistingFile | undefined> {
    const mount = mountContaining(mounts, path);
    if (mount.kind === 'memory') throw inMemoryError(app.name, path, mount);
    if (path === '/') return { kind: 'DIRECTORY', uid: 0, gid: 0, linkTarget: '' };
    const found = await inVolume(path, inspectTreeFile);
    if (found) return found.result;
    for await (const entry of deps.archives.read(containerFor(path), path, signal))
      if (!Buffer.isBuffer(entry))
        return { ...entry, kind: entry.kind === 'HARD_LINK' ? 'FILE' : entry.kind };
    return undefined;
  }

  const openInVolume = async (path: ByteString) => (await inVolume(path, openParentOf))?.result;
  const identifyVolume = async (path: ByteString) => (await inVolume(path, identifyDirectory))?.result;
  return { app, service, mounts, containerFor, openInVolume, identifyVolume, inspect };
}

async function identifyDirectory({ parent, name }: TreeRoot): Promise<string> {
  const { dev, ino } = await lstat(parent.pathOf(name), { bigint: true });
  return `${dev}:${ino}`;
}

function inMemoryError(app: string, path: ByteString, { target }: ServiceMount): CoveyError {
  return new CoveyError(
    'refused',
    `Cannot access ${quotePath(path)}: ${quotePath(target)} exists only in the memory of the running container.`,
    {
      hint: `Read it with \`covey exec ${app} -- cat ${shellQuote(path)}\`, or with \`tar\` for a directory.`,
    },
  );
}

/** Prefers a running container. Without any container, the mounts come from the compose file. */
async function findService(
  { docker, compose, archives, deployRoot }: ServiceFileDeps,
  { name, record }: ExistingRecord,
  requested: string,
  signal: AbortSignal,
): Promise<{ service: string; container: string | undefined; mounts: DeclaredMounts }> {
  const project = projectOf(name);
  const containers = (await docker.containers({ project, signal })).filter(({ oneOff }) => !oneOff);
  const dir = deployDirectory(deployRoot, name, record);
  const loadDeclared = async () =>
    mountsOfComposeModel(withVolumeParts(await compose.config(dir, project, { signal }), dir));
  const known = [...new Set([...Object.keys(record.ct), ...containers.map(({ service }) => service)])];
  const hasContainer = containers.some(({ service }) => requested === '' || service === requested);
  const declared = hasContainer ? undefined : await loadDeclared();
  const service = chooseService(name, declared ? [...declared.keys()] : known, requested);
  const mounts = declared?.get(service);
  if (mounts) return { service, container: undefined, mounts };
  const own = containers.filter((each) => each.service === service);
  const container = (own.find(({ state }) => state === 'running') ?? own[0])?.id;
  if (container === undefined) throw new CoveyError('internal', `Service ${service} has no container.`);
  return { service, container, mounts: await archives.mounts(container, signal) };
}

function chooseService(app: string, services: readonly string[], requested: string): string {
  if (services.includes(requested)) return requested;
  const [only, second] = services;
  if (requested !== '') throw serviceNotFoundError(app, requested, services);
  if (only !== undefined && second === undefined) return only;
  throw new CoveyError('invalid', `${app} has several services: ${services.join(', ')}.`, {
    hint: `Name the service in the path, as in \`${app}:${only}:/PATH\`.`,
  });
}

/** Returns the directories of the mounted volumes that this peer can see. */
async function findVolumeDirectories(
  { store, docker }: ServiceFileDeps,
  { record }: ExistingRecord,
  mounts: DeclaredMounts,
  signal: AbortSignal,
): Promise<Map<ServiceMount, string>> {
  const directories = new Map<ServiceMount, string>();
  for (const mount of mounts) {
    const { volume } = mount;
    if (volume === undefined) continue;
    if (snapshottedVolumes(record).includes(volume)) {
      directories.set(mount, store.volumePath(volume));
    } else {
      const local = await docker.localVolume(volume, { signal });
      if (local && (await isDirectory(local.mountpoint))) directories.set(mount, local.mountpoint);
    }
  }
  return directories;
}
