import { posix } from 'node:path';
import { isSystemPath, isTimeZoneFile } from '../../../app/settings/data/classify.ts';
import { parseServiceMount, serviceMountName, subpathOf } from '../../../app/settings/data/mount-paths.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import { pathInRoot } from '../../up/project-directory.ts';
import type { HostContainer, HostMount } from '../discover/containers.ts';

/** A directory of the old host, and the app's volume that receives its content. */
interface DataCopy {
  /** The path as the summary spells it. */
  path: string;
  hostPath: string;
  volume: string;
  /** The directories inside it that have their own volume or are left behind. */
  exclude: string[];
}

/** The destination of everything that the old containers mount. */
export interface DataMap {
  copies: DataCopy[];
  /** The mounts that are not copied, with the user's consent or because they are a cache. */
  left: { path: string; hostPath: string }[];
  /** Writable paths that are part of the release, relative to the root of the source. */
  writableInSource: string[];
  /** A sentence for each mount that would be left behind without consent. */
  problems: string[];
}

/** A path of the summary, from the local analysis or from the cluster's plan. */
interface ListedPath {
  path: string;
  mounts: readonly string[];
  protection: string;
  unprotected: boolean;
  volume?: string | undefined;
}

export interface DataMapInput {
  root: string;
  containers: readonly HostContainer[];
  paths: readonly ListedPath[];
  /** The paths and volumes that the user has chosen not to copy. */
  accepted: readonly string[];
  /** The directories of volumes and paths that exist although no container mounts them. */
  unmounted?: ReadonlyMap<string, string>;
}

interface FoundMount extends HostMount {
  /** `SERVICE:/PATH`. */
  label: string;
  service: string;
}

const mountsOf = (containers: readonly HostContainer[]): FoundMount[] =>
  containers.flatMap(({ service, mounts }) =>
    mounts.map((mount) => ({ ...mount, service, label: serviceMountName(service, mount.target) })),
  );

const isAnonymous = ({ name }: HostMount): boolean => /^[0-9a-f]{64}$/.test(name);

/**
 * Returns the paths to store as data although `covey up` would not, or only once it has the images:
 * external volumes, and the anonymous volumes of an image's `VOLUME`.
 */
export function additionalDataPaths(
  { containers, paths, accepted }: DataMapInput,
  services: readonly string[],
): string[] {
  const additional = mountsOf(containers).flatMap((mount) => {
    const listed = paths.find(({ mounts }) => mounts.includes(mount.label));
    if (mount.type !== 'volume' || mount.isAttachedOnDemand || isAccepted(accepted, mount, listed)) return [];
    if (listed?.protection === 'external') return listed.path;
    const isUnnamed = listed === undefined || (listed.protection === 'replicated' && !listed.volume);
    // With `volumes_from`, another service mounts the same volume.
    const isShared = mountsOf(containers).some(
      ({ name, label }) =>
        name === mount.name && paths.some((each) => each.volume && each.mounts.includes(label)),
    );
    return isAnonymous(mount) && isUnnamed && !isShared && services.includes(mount.service)
      ? mount.label
      : [];
  });
  return [...new Set(additional)];
}

function isAccepted(accepted: readonly string[], mount: FoundMount, listed: ListedPath | undefined): boolean {
  return [mount.label, mount.name, mount.source, listed?.path].some(
    (each) => each && accepted.includes(each),
  );
}

/** Assigns every mount of the old containers to a volume, to the release, or to the old host. */
export function mapData(input: DataMapInput): DataMap {
  const { root, containers, paths, accepted, unmounted = new Map<string, string>() } = input;
  const mounts = mountsOf(containers);
  const map: DataMap = { copies: [], left: [], writableInSource: [], problems: [] };
  const handled = new Set<string>();
  const separate = [...paths.flatMap(({ path, volume }) => (volume ? path : [])), ...accepted];
  for (const listed of paths) {
    const { path, volume, protection } = listed;
    if (protection !== 'replicated' || !volume) continue;
    const origins = listed.mounts
      .flatMap((label) => originsOf(label, containers))
      .filter((origin) => !isAccepted(accepted, origin, listed));
    const idle = origins.length > 0 || accepted.includes(path) ? undefined : unmounted.get(path);
    const sources = idle === undefined ? [...new Set(origins.map(({ source }) => source))] : [idle];
    for (const source of sources) handled.add(source);
    if (sources.length > 1)
      map.problems.push(
        `${path} would become one volume, but its data is in ${sources.join(' and ')}. Pass all but one of them to \`--leave\`.`,
      );
    else if (origins.some(({ isAttachedOnDemand }) => isAttachedOnDemand))
      map.problems.push(
        `${path} cannot be copied, because its storage is mounted only while a container runs. Remove \`--data ${shellQuote(path)}\`, or pass \`--leave ${shellQuote(path)}\` and copy it later with \`covey cp DIR APP:SERVICE:PATH\`.`,
      );
    else if (sources[0] !== undefined) {
      const exclude = [...new Set(separate.flatMap((each) => subpathOf(path, each) ?? []))];
      map.copies.push({ path, hostPath: sources[0], volume, exclude });
    }
  }
  for (const mount of mounts) {
    if (handled.has(mount.source)) continue;
    const listed = paths.find((each) => each.mounts.includes(mount.label));
    const inSource = mount.type === 'bind' ? pathInRoot(root, mount.source) : undefined;
    const isReleased = listed ? listed.protection === 'release' : !mount.isWritable;
    if (inSource !== undefined && isReleased && !isAccepted(accepted, mount, listed)) {
      if (mount.isWritable) map.writableInSource.push(inSource);
      continue;
    }
    handled.add(mount.source);
    if (belongsToSystem(mount, listed)) continue;
    const path = listed?.path ?? (mount.name || mount.source);
    const isSharedStorage = mount.isAttachedOnDemand && listed?.unprotected === false;
    if (isAccepted(accepted, mount, listed) || listed?.protection === 'cache' || isSharedStorage)
      map.left.push({ path, hostPath: mount.source });
    else map.problems.push(leftBehindProblem(path, mount, listed));
  }
  for (const [path, hostPath] of unmounted) if (!handled.has(hostPath)) map.left.push({ path, hostPath });
  return { ...map, writableInSource: [...new Set(map.writableInSource)] };
}

/** Returns the mounts that provide a path in a service's containers, narrowed to that path. */
function originsOf(label: string, containers: readonly HostContainer[]): FoundMount[] {
  const { service, target = '' } = parseServiceMount(label) ?? {};
  return containers
    .filter((container) => container.service === service)
    .flatMap((container) => {
      const [innermost] = mountsOf([container])
        .filter((mount) => pathInRoot(mount.target, target) !== undefined)
        .sort((one, other) => other.target.length - one.target.length);
      if (innermost === undefined) return [];
      const source = posix.join(innermost.source, pathInRoot(innermost.target, target) ?? '');
      return [{ ...innermost, source, label }];
    });
}

/** Whether a mount is a part of the operating system, which every node has too. */
function belongsToSystem({ type, source, isWritable }: HostMount, listed: ListedPath | undefined): boolean {
  if (type !== 'bind') return false;
  // These directories are also used for data.
  if (isWritable && /^\/(tmp|var\/lib\/docker\/volumes)\//.test(source))
    return /\.sock(et)?$|X11/.test(source);
  return (isSystemPath(source) || isTimeZoneFile(source)) && listed?.protection !== 'release';
}

function leftBehindProblem(path: string, { label }: FoundMount, listed: ListedPath | undefined): string {
  const leave = `To leave it on the old host, pass \`--leave ${shellQuote(path)}\`.`;
  if (listed === undefined)
    return `${path} is mounted at ${label}, but the compose file does not mount it there. Add the mount to the compose file. ${leave}`;
  return `${path} (${label}) would not be copied. To copy a directory or a volume, pass \`--data ${shellQuote(path)}\`. To copy a file, move it into the project and mount it with a relative path. ${leave}`;
}

/** Returns a sentence for each container outside the project that can write to the copied data. */
export function otherWriterProblems(
  copies: readonly DataCopy[],
  neighbors: readonly HostContainer[],
): string[] {
  return neighbors
    .filter(({ isRunning }) => isRunning)
    .flatMap(({ name, mounts }) =>
      copies
        .filter(({ hostPath }) =>
          mounts.some(({ source, isWritable }) => isWritable && source && pathInRoot(hostPath, source)),
        )
        .map(
          ({ path }) =>
            `The container ${name} is not a service of the project, but can write to ${path}. Stop it first, or pass \`--leave ${shellQuote(path)}\`.`,
        ),
    );
}
