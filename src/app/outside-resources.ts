import { dirname, relative } from 'node:path';
import { z } from 'zod';
import type { Problem } from '../lib/problem.ts';
import { createWarning } from '../lib/warnings.ts';
import type { ProjectModel, ProjectService } from './compose/model.ts';
import { isCacheVolume, serviceReplicas } from './definition/compose.ts';
import { findOutsideStorage, outsideStorageSchema } from './outside-storage.ts';
import { unmountedDataDirectory } from './settings/data/known-images.ts';
import { type SummaryPath, summaryOf } from './settings/summary.ts';

const DEFAULT_DRIVER = 'anybox/buttervolume:latest';

const names = z.array(z.string()).default([]);

/** An app's resources outside its compose project, whose names another app could also use. */
export const outsideSchema = z.looseObject({
  /** The full names of the app's own volumes that are not replicated. */
  volumes: names,
  /** Those of `volumes` that are caches. Absent if there are none. */
  caches: z.array(z.string()).optional(),
  /**
   * External volumes by full name. The app writes to each alone, writes with others, or only reads.
   */
  external: z
    .array(z.looseObject({ name: z.string(), use: z.enum(['alone', 'shared', 'read']) }))
    .default([]),
  /** The names of the networks that compose creates for the app. */
  networks: names,
  /** The host directories that the app writes to. */
  folders: names,
  /** The storage behind its written volumes. Absent before 0.4.0, and if no volume can have any. */
  storage: z.array(outsideStorageSchema).optional(),
});

export type OutsideResources = z.output<typeof outsideSchema>;

/** Returns the volumes and directories whose data stays on the node if the app moves. */
export function unreplicatedLocations({
  volumes,
  caches = [],
  external,
  folders,
}: OutsideResources): string[] {
  const written = external.filter(({ use }) => use !== 'read').map(({ name }) => name);
  return [...volumes.filter((name) => !caches.includes(name)), ...written, ...folders];
}

/** Returns a warning for each of those locations. `driver` is the driver of replicated volumes. */
export function unreplicatedDataWarnings(outside: OutsideResources, driver: string): Problem[] {
  return unreplicatedLocations(outside).map((location) =>
    outside.folders.includes(location)
      ? notReplicated(`Directory ${location}`, { subject: location }, driver)
      : notReplicated(`Volume ${location}`, { volume: location }, driver),
  );
}

/** The same for anonymous volumes, each given as `service:/path`. */
export function anonymousVolumeWarnings(mounts: readonly string[], driver = DEFAULT_DRIVER): Problem[] {
  return mounts.map((subject) => notReplicated(`The anonymous volume at ${subject}`, { subject }, driver));
}

function notReplicated(what: string, object: Pick<Problem, 'volume' | 'subject'>, driver: string): Problem {
  return createWarning('data-not-replicated', {
    ...object,
    message: `${what} is not replicated: its data stays behind when the app moves.`,
    fix: `Deploy with \`covey up\`, which replicates an app's data, or convert an existing app with \`covey app adopt APP\`. Alternatively, mount a new volume with \`driver: ${driver}\` there, and copy any data into it.`,
  });
}

/** System directories, in which no app stores data. */
const SYSTEM_PATH = /^\/(dev|proc|sys|run|var\/run|tmp)(\/|$)/;

/**
 * Returns a release's resources outside its project, and the problems with `x-covey.shared`.
 * @param options.shared the short names of the volumes that other apps may write to
 * @param options.releaseDir the release directory
 * @param options.files the mounted paths that are regular files
 * @param options.common the network that all apps share
 */
export function findOutsideResources(
  config: ProjectModel,
  options: {
    volumes: readonly { full: string; replicated: boolean; labels?: Readonly<Record<string, string>> }[];
    shared: readonly string[];
    releaseDir: string | undefined;
    files: ReadonlySet<string>;
    common: string;
  },
): { outside: OutsideResources; problems: string[] } {
  const { volumes, shared, releaseDir, files, common } = options;
  const external = Object.entries(config.volumes ?? {}).filter(([, volume]) => volume?.external);
  const mounts = Object.values(config.services).flatMap((service) => service.volumes ?? []);
  const written = mounts.filter(({ read_only: readOnly }) => !readOnly);
  const isWritten = (short: string) =>
    written.some(({ type, source }) => type === 'volume' && source === short);
  const useOf = (short: string) => (shared.includes(short) ? 'shared' : isWritten(short) ? 'alone' : 'read');
  const isInRelease = (path: string) =>
    releaseDir !== undefined && (path === releaseDir || path.startsWith(`${releaseDir}/`));
  // A local checkout may itself be in /tmp, and so may the directories next to it.
  const parent = dirname(releaseDir ?? '/');
  const isSystem = (path: string) =>
    SYSTEM_PATH.test(path) && !(parent.startsWith('/tmp/') && path.startsWith(`${parent}/`));
  const directories = written.flatMap(({ type, source }) =>
    type === 'bind' && source && !isInRelease(source) && !isSystem(source) && !files.has(source)
      ? [source]
      : [],
  );
  const networks = Object.values(config.networks ?? {}).flatMap((network) =>
    network?.name && !network.external && network.name !== common ? [network.name] : [],
  );
  const unreplicated = volumes.filter(({ replicated }) => !replicated);
  const caches = unreplicated.filter(({ labels }) => isCacheVolume(labels)).map(({ full }) => full);
  const storage = findOutsideStorage(config);
  const invalidShared = shared.filter((short) => !external.some(([key]) => key === short));
  return {
    outside: {
      volumes: unreplicated.map(({ full }) => full),
      ...(caches.length > 0 && { caches }),
      external: external.map(([short, volume]) => ({ name: volume?.name ?? short, use: useOf(short) })),
      networks,
      folders: [...new Set(directories)],
      ...((storage.length > 0 || unreplicated.length > caches.length) && { storage }),
    },
    problems: invalidShared.map(
      (short) =>
        `x-covey: shared: ${short} must be a volume with \`external: true\` that a service uses, because an app cannot share its own volumes`,
    ),
  };
}

/**
 * Warns about services that can write to the release directory, because the next release gets a new
 * directory.
 * @param files the mounted paths that are regular files, such as settings, which are rarely written
 */
export function writableReleaseWarnings(
  { services }: ProjectModel,
  { releaseDir, files }: { releaseDir: string | undefined; files: ReadonlySet<string> },
): Problem[] {
  if (releaseDir === undefined) return [];
  return Object.entries(services).flatMap(([name, service]) =>
    serviceReplicas(service) === 0
      ? []
      : (service.volumes ?? []).flatMap(({ type, source, target, read_only: readOnly }) => {
          const isInRelease =
            type === 'bind' && source && (source === releaseDir || source.startsWith(`${releaseDir}/`));
          if (!isInRelease || readOnly || files.has(source)) return [];
          const isRoot = source === releaseDir;
          const location = isRoot
            ? 'the whole repository'
            : `./${relative(releaseDir, source)} of the repository`;
          // A volume mounted in place of the repository would hide its files.
          const at = isRoot ? 'at the subdirectory that the service writes to' : 'at that path instead';
          return createWarning('release-directory-writable', {
            subject: `${name}:${target}`,
            message: `Service ${name} can write to ${location}, mounted at ${target}. The next release starts without those changes.`,
            fix: `To keep the data, deploy with \`covey up\`, convert an existing app with \`covey app adopt APP\`, or mount a replicated volume ${at}. If the service only reads the files, add \`:ro\`.`,
          });
        }),
  );
}

/** Returns the host paths that services mount. */
export function mountedPaths({ services }: ProjectModel): string[] {
  const mounts = Object.values(services).flatMap(({ volumes }) => volumes ?? []);
  return mounts.flatMap(({ type, source }) => (type === 'bind' && source ? [source] : []));
}

/** The fields of a release that show which of its mounts lose their data. */
interface ReleaseStorage {
  volumes: readonly { short: string; replicated: boolean; ofEach?: boolean | undefined }[];
  outside?: OutsideResources | null | undefined;
  warningDetails?: readonly Problem[] | undefined;
}

type UnprotectedMount = Pick<SummaryPath, 'path' | 'protection' | 'volume'>;

/**
 * Returns the data that a deploy, a move or a failover would leave behind. Without settings, that
 * is the data of all volumes and writable directories that are not replicated.
 * @param release undefined if the compose file has problems. Mounted files are then listed too.
 */
export function unprotectedPathsOf(model: ProjectModel, release: ReleaseStorage | undefined): SummaryPath[] {
  const summary = summaryOf(model);
  if (summary) return summary.paths.filter(({ unprotected }) => unprotected);
  const running = Object.entries(model.services).filter(([, service]) => serviceReplicas(service) > 0);
  const found = running.flatMap(([name, service]) => {
    const mounts = service.volumes ?? [];
    const declared = mounts.flatMap((mount) => {
      const at = `${name}:${mount.target}`;
      const unprotected = mount.read_only ? undefined : unprotectedMount(mount, at, { model, release });
      return unprotected ? [{ ...unprotected, at }] : [];
    });
    const targets = [...mounts.map(({ target }) => target ?? ''), ...[service.tmpfs ?? []].flat()];
    const directory = unmountedDataDirectory(service.image ?? '', targets);
    if (directory === undefined || service.volumes_from?.length) return declared;
    const at = `${name}:${directory}`;
    return [...declared, { path: at, protection: 'host' as const, at }];
  });
  return [...Map.groupBy(found, ({ path }) => path).values()].flatMap((same) =>
    same
      .slice(0, 1)
      .map(({ at: _, ...path }) => ({ ...path, mounts: same.map(({ at }) => at), unprotected: true })),
  );
}

/** @param at the mount as `SERVICE:/PATH` */
function unprotectedMount(
  { type, source }: NonNullable<ProjectService['volumes']>[number],
  at: string,
  { model, release }: { model: ProjectModel; release: ReleaseStorage | undefined },
): UnprotectedMount | undefined {
  if (type === 'bind' && source) {
    const isInRelease = release?.warningDetails?.some(
      ({ reason, subject }) => reason === 'release-directory-writable' && subject === at,
    );
    if (isInRelease) return { path: source, protection: 'release' };
    const isOnHost = release?.outside ? release.outside.folders.includes(source) : !SYSTEM_PATH.test(source);
    return isOnHost ? { path: source, protection: 'host' } : undefined;
  }
  if (type !== 'volume') return undefined;
  if (!source) return { path: at, protection: 'host' };
  const { name, external, driver, driver_opts: options, labels } = model.volumes?.[source] ?? {};
  const described = release?.volumes.find(({ short }) => short === source);
  const isProtected = described ? described.replicated || described.ofEach : driver === DEFAULT_DRIVER;
  if ((isProtected && !external) || isCacheVolume(labels) || options?.type === 'tmpfs') return undefined;
  return { path: source, protection: external ? 'external' : 'host', ...(name && { volume: name }) };
}
