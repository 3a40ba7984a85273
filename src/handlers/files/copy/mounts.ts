import { posix } from 'node:path';
import type Docker from 'dockerode';
import type { ProjectModel, ProjectMount } from '../../../app/compose/model.ts';
import { VOLUME_LINKS_DIRECTORY } from '../../../app/settings/data/file-volumes.ts';
import { type ByteString, isPathWithin, toByteString } from '../../../lib/file-copy/entries.ts';
import { parseVolumePart } from '../../../lib/volume-parts.ts';

export interface ServiceMount {
  /** The path in the container. */
  target: ByteString;
  /** `image` is the container's own file system. Docker's archive API cannot see `memory`. */
  kind: 'image' | 'volume' | 'bind' | 'memory';
  /** The full name of a named or anonymous volume. */
  volume: string | undefined;
  /** The directory of the volume that is mounted. Empty for its root. */
  subpath: ByteString;
  isWritable: boolean;
  /** For the bind mount of a data file, `KEY/NAME`: the key of its volume, and its name. */
  dataFile?: string | undefined;
}

/** All mounts of a service. The first is the container's own file system. */
export type DeclaredMounts = readonly [ServiceMount, ...ServiceMount[]];

const MOUNT_KINDS: Readonly<Record<string, ServiceMount['kind']>> = { volume: 'volume', tmpfs: 'memory' };

function serviceMount(
  kind: ServiceMount['kind'],
  target: string,
  options: {
    volume?: string | undefined;
    subpath?: string | undefined;
    isWritable: boolean;
    source?: string | null | undefined;
  },
): ServiceMount {
  const { volume, part } = parseVolumePart(options.volume ?? '');
  return {
    target: toByteString(posix.resolve('/', target)),
    kind,
    volume: volume || undefined,
    subpath: toByteString(posix.resolve('/', part, options.subpath ?? '').slice(1)),
    isWritable: options.isWritable,
    dataFile: options.source?.split(`/${VOLUME_LINKS_DIRECTORY}/`)[1],
  };
}

/** @param tmpfs paths, optionally followed by ":" and options */
function implicitMounts(isReadOnly: boolean, tmpfs: readonly string[]): DeclaredMounts {
  const inMemory = ['/dev', '/proc', '/sys', ...tmpfs.map((each) => each.split(':')[0] ?? '')];
  const dockerFiles = ['/etc/hostname', '/etc/hosts', '/etc/resolv.conf'];
  return [
    serviceMount('image', '/', { isWritable: !isReadOnly }),
    ...inMemory.map((target) => serviceMount('memory', target, { isWritable: true })),
    ...dockerFiles.map((target) => serviceMount('bind', target, { isWritable: true })),
  ];
}

export function mountsOfContainer({ HostConfig, Mounts }: Docker.ContainerInspectInfo): DeclaredMounts {
  const subpathOf = (target: string) => {
    const options = HostConfig.Mounts?.find(
      ({ Target }) => posix.resolve('/', Target) === target,
    )?.VolumeOptions;
    return (options as { Subpath?: string } | undefined)?.Subpath;
  };
  return [
    ...implicitMounts(HostConfig.ReadonlyRootfs ?? false, Object.keys(HostConfig.Tmpfs ?? {})),
    ...(Mounts ?? []).map(({ Type, Destination, Name, RW, Source }) =>
      serviceMount(MOUNT_KINDS[Type] ?? 'bind', Destination, {
        volume: Name,
        subpath: subpathOf(Destination),
        isWritable: RW,
        source: Source,
      }),
    ),
  ];
}

/** Returns the mounts of each service of a model that Compose has normalized. */
export function mountsOfComposeModel({ services, volumes }: ProjectModel): Map<string, DeclaredMounts> {
  const toServiceMount = ({ type, source, target, read_only: isReadOnly, volume }: ProjectMount) =>
    serviceMount(MOUNT_KINDS[type ?? ''] ?? 'bind', target ?? '', {
      volume: type === 'volume' && source ? (volumes?.[source]?.name ?? undefined) : undefined,
      subpath: volume?.subpath ?? undefined,
      isWritable: !isReadOnly,
      source,
    });
  return new Map(
    Object.entries(services).map(([name, service]): [string, DeclaredMounts] => [
      name,
      [
        ...implicitMounts(service.read_only ?? false, [service.tmpfs ?? []].flat()),
        ...(service.volumes ?? []).map(toServiceMount),
      ],
    ]),
  );
}

/** Returns the innermost mount that contains an absolute path. */
export function mountContaining(mounts: DeclaredMounts, path: ByteString): ServiceMount {
  return mounts.reduce((found, each) =>
    isPathWithin(each.target, path) && each.target.length >= found.target.length ? each : found,
  );
}

/** Returns the mounts whose targets are inside a directory. */
export function mountsBelow(mounts: DeclaredMounts, directory: ByteString): ServiceMount[] {
  return mounts.filter(({ target }) => target !== directory && isPathWithin(directory, target));
}
