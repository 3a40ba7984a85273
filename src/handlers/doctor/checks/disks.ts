import { formatSize, GIB } from '../../../lib/bytes.ts';
import {
  type Check,
  combineFindings,
  defineChecks,
  errorFinding,
  type Finding,
  okFinding,
  warningFinding,
} from '../../../lib/check.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import { isHostDiskFull } from '../../../volumes/free-space.ts';
import type { VolumeLeftover } from '../../../volumes/leftover.ts';

export interface StoreSource {
  root: string;
  /** Returns undefined if the root does not exist. Sizes are in bytes. */
  filesystem(): Promise<{ btrfs: boolean; size: number; free: number } | undefined>;
  writable(): Promise<boolean>;
  /** Returns undefined if the store is not in a file, or the peer cannot see that file. */
  backingFile(): Promise<BackingFile | undefined>;
  /** Whether the store can receive incremental snapshots. See `canReceiveIncrements`. */
  supportsIncremental(): Promise<boolean>;
  leftovers(signal: AbortSignal): Promise<readonly string[]>;
  /** Returns the leftovers that block a volume until they are removed manually. */
  blockingLeftovers(): Promise<readonly VolumeLeftover[]>;
}

/** The host's file that contains the store. Sizes are in bytes. */
export interface BackingFile {
  path: string;
  size: number;
  allocated: number;
}

const MOUNT_HINT =
  "In covey's directory, run `node/install.sh --storage-only && docker restart covey-peer` to mount the volume store.";

export function storeChecks(source: StoreSource, isWitness = false): Check[] {
  const { root } = source;
  return defineChecks(MOUNT_HINT, {
    store: async () => {
      const filesystem = await source.filesystem();
      return checkVolumeStore(root, filesystem, filesystem !== undefined && (await source.writable()));
    },
    'store space': async () =>
      checkStoreSpace((await source.filesystem()) ?? { size: 0, free: 0 }, isWitness),
    'store file': async () => checkBackingFile(await source.backingFile()),
    'store subvolume': async () => checkStoreSubvolume(root, await source.supportsIncremental()),
    'store leftovers': async (signal) => checkStoreLeftovers(root, await source.leftovers(signal)),
    'store volumes': async () => checkBlockedVolumes(await source.blockingLeftovers()),
  });
}

export function checkVolumeStore(
  root: string,
  filesystem: { btrfs: boolean } | undefined,
  writable: boolean,
): Finding {
  if (filesystem === undefined) return errorFinding(`${root} does not exist`, MOUNT_HINT);
  if (!filesystem.btrfs) return errorFinding(`${root} is not on a BTRFS file system`, MOUNT_HINT);
  if (writable) return okFinding(`${root} is on BTRFS and is writable`);
  return errorFinding(
    `${root} is read-only`,
    'Run `dmesg | grep -i btrfs` to find the cause, such as a full disk (see the check "host disk"). ' +
      `Then run \`mount -o remount,rw ${shellQuote(root)}\`. If BTRFS refuses to remount after an error, ` +
      'reboot the node.',
  );
}

export function checkStoreSpace(disk: { size: number; free: number }, isWitness = false): Finding {
  const hint =
    'Enlarge the volume store with `covey cluster grow root@NODE --size SIZE`, or delete old snapshots. See docs/guides/disk-space.md. ' +
    'Snapshots still contain deleted files, and `covey snapshot list APP --space` shows their size. ' +
    'Keep the newest snapshot of each volume and every snapshot with "@+" in its name: ' +
    'they may be the only copy.';
  // The store of a witness is small on purpose, and stays empty.
  return checkFreeSpace(disk, '', hint, isWitness ? 0 : GIB);
}

/** @param location text to insert after "are free" */
export function checkFreeSpace(
  { size, free }: { size: number; free: number },
  location: string,
  hint: string,
  minFreeBytes = GIB,
) {
  const share = size === 0 ? 0 : free / size;
  const found = `${formatSize(free)} of ${formatSize(size)} are free${location} (${(share * 100).toFixed(0)} %)`;
  if (share < 0.02 || free < minFreeBytes) return errorFinding(found, hint);
  return share < 0.1 ? warningFinding(found, hint) : okFinding(found);
}

export function checkBackingFile(file: BackingFile | undefined): Finding {
  if (file === undefined) return okFinding('the volume store is not in a file below /var/lib');
  const { path, size, allocated } = file;
  if (allocated >= size) return okFinding(`${path} is fully allocated`);
  return warningFinding(
    `${path} is sparse (${formatSize(allocated)} of ${formatSize(size)} allocated): all volumes turn read-only if the host's disk fills up`,
    `Make sure that the host's disk has ${formatSize(size - allocated)} free, ` +
      "then run `node/install.sh --storage-only` in covey's directory. See docs/guides/disk-health.md.",
  );
}

export function checkStoreSubvolume(root: string, supportsIncremental: boolean): Finding {
  if (supportsIncremental) return okFinding('volumes can be received incrementally');
  return warningFinding(
    `${root} is a plain directory in a larger BTRFS file system, so every volume is received as a full copy`,
    'Convert it to a subvolume. Stop covey and the apps, ' +
      `run \`mv ${shellQuote(root)} ${shellQuote(root)}.old\` and \`btrfs subvolume create ${shellQuote(root)}\`, ` +
      'then copy the volumes and snapshots with `btrfs send` and `btrfs receive`.',
  );
}

export function checkStoreLeftovers(root: string, paths: readonly string[]): Finding {
  if (paths.length === 0) return okFinding('no leftovers from interrupted transfers');
  const names = paths.map((path) => path.slice(path.lastIndexOf('/') + 1));
  const staged = paths.some((path) => path.startsWith(`${root}/snapshots/.`));
  const rest = paths.filter((path) => !path.startsWith(`${root}/snapshots/.`));
  const fixes = [
    ...(staged
      ? ['Run `docker restart covey-peer`. The peer removes the leftovers at startup, or logs why it cannot.']
      : []),
    ...(rest.length > 0
      ? [
          `Copy out any files that you need, then run \`btrfs subvolume delete ${rest.map(shellQuote).join(' ')}\`.`,
        ]
      : []),
  ];
  return warningFinding(`leftovers from interrupted transfers: ${names.join(', ')}`, fixes.join(' '));
}

export function checkBlockedVolumes(leftovers: readonly VolumeLeftover[]): Finding {
  if (leftovers.length === 0) return okFinding('no volume is blocked by leftovers');
  const found = leftovers.map(
    ({ volume, path, error }) => `${path} blocks volume ${volume}: ${error.replace(/\.$/, '')}`,
  );
  const paths = leftovers.map(({ path }) => path);
  return errorFinding(
    found.join('; '),
    `Copy out any files that you need, then run \`btrfs subvolume delete ${paths.map(shellQuote).join(' ')}\`. ` +
      'For a plain directory, use `rm -r`.',
  );
}

/**
 * A disk of the host, identified by a directory on it. Sizes are in bytes. `files` is the number of
 * inodes, or 0 if there is no limit.
 */
export interface HostDisk {
  directory: string;
  size: number;
  free: number;
  files: number;
  freeFiles: number;
}

const HOST_DISK_HINT =
  'Check the usage with `df -h` and `docker system df`. ' +
  'Run `docker builder prune` to delete the build cache. If this disk fills up, ' +
  'a volume store in a sparse file on it turns read-only. See docs/guides/disk-space.md.';

/**
 * Checks the disks that store releases, images, the peer's own files and, by default, the volume
 * store's backing file.
 */
export function hostDiskChecks(disks: () => Promise<readonly HostDisk[]>): Check[] {
  return defineChecks(HOST_DISK_HINT, {
    'host disk': async () => combineFindings((await disks()).map(checkHostDisk)),
  });
}

export function checkHostDisk({ directory, size, free, files, freeFiles }: HostDisk): Finding {
  const share = size === 0 ? 0 : free / size;
  const filesShare = files === 0 ? 1 : freeFiles / files;
  const percent = (part: number) => `${Math.floor(part * 100)} %`;
  const found =
    filesShare < share
      ? `the disk of ${directory} has ${freeFiles} free inodes (${percent(filesShare)})`
      : `${formatSize(free)} of ${formatSize(size)} are free on the disk of ${directory} (${percent(share)})`;
  const least = Math.min(share, filesShare);
  if (isHostDiskFull({ size, free }) || filesShare < 0.05) return errorFinding(found, HOST_DISK_HINT);
  return least < 0.15 ? warningFinding(found, HOST_DISK_HINT) : okFinding(found);
}
