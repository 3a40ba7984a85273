import { type Check, checks, error, type Finding, ok, together, warning } from './check.ts';

export interface StoreSource {
  root: string;
  /** Undefined: nothing is there. Sizes in bytes. */
  filesystem(): Promise<{ btrfs: boolean; size: number; free: number } | undefined>;
  writable(): Promise<boolean>;
  /** Returns undefined if the store is not in a file, or the peer cannot see that file. */
  backingFile(): Promise<BackingFile | undefined>;
  /** Whether increments can be received; see `findsParents`. */
  takesIncrements(): Promise<boolean>;
  leftovers(signal: AbortSignal): Promise<readonly string[]>;
  /** Leftovers beside a volume that keep its place until somebody removes them. */
  troubles(): Promise<readonly Trouble[]>;
}

/** The host's file that contains the store. Sizes are in bytes. */
export interface BackingFile {
  path: string;
  size: number;
  allocated: number;
}

interface Trouble {
  volume: string;
  path: string;
  error: string;
}

const GIB = 1024 ** 3;
const mount =
  "In covey's directory, run `node/install.sh --storage-only && docker restart covey-peer` to mount the volume store.";

export function storeChecks(source: StoreSource): Check[] {
  const { root } = source;
  return checks(mount, {
    store: async () => {
      const filesystem = await source.filesystem();
      return judgeStore(root, filesystem, filesystem !== undefined && (await source.writable()));
    },
    'store space': async () => judgeSpace((await source.filesystem()) ?? { size: 0, free: 0 }),
    'store file': async () => checkBackingFile(await source.backingFile()),
    'store subvolume': async () => judgeSubvolume(root, await source.takesIncrements()),
    'store leftovers': async (signal) => judgeLeftovers(root, await source.leftovers(signal)),
    'store volumes': async () => judgeTroubles(await source.troubles()),
  });
}

export function judgeStore(root: string, there: { btrfs: boolean } | undefined, writable: boolean): Finding {
  if (there === undefined) return error(`${root} does not exist`, mount);
  if (!there.btrfs) return error(`${root} is not on a BTRFS file system`, mount);
  if (writable) return ok(`${root} is on BTRFS and is writable`);
  return error(
    `${root} is read-only`,
    'Run `dmesg | grep -i btrfs` to find the cause, such as a full disk (see the check "host disk"). ' +
      `Then run \`mount -o remount,rw ${root}\`. If BTRFS refuses to remount after an error, ` +
      'reboot the node.',
  );
}

export function judgeSpace(disk: { size: number; free: number }): Finding {
  const room =
    'Enlarge the volume store, or delete old snapshots. See docs/guides/disk-space.md. ' +
    'Keep the newest snapshot of each volume and every snapshot with "@+" in its name: ' +
    'they may be the only copy.';
  return judgeFree(disk, '', room);
}

/** @param where follows on how much is free */
export function judgeFree({ size, free }: { size: number; free: number }, where: string, room: string) {
  const share = size === 0 ? 0 : free / size;
  const found = `${gib(free)} of ${gib(size)} GiB are free${where} (${(share * 100).toFixed(0)} %)`;
  if (share < 0.02 || free < GIB) return error(found, room);
  return share < 0.1 ? warning(found, room) : ok(found);
}

export function checkBackingFile(file: BackingFile | undefined): Finding {
  if (file === undefined) return ok('the volume store is not in a file below /var/lib');
  const { path, size, allocated } = file;
  if (allocated >= size) return ok(`${path} is fully allocated`);
  return warning(
    `${path} is sparse (${gib(allocated)} of ${gib(size)} GiB allocated): all volumes turn read-only if the host's disk fills up`,
    `Make sure that the host's disk has ${gib(size - allocated)} GiB free, ` +
      "then run `node/install.sh --storage-only` in covey's directory. See docs/guides/disk-space.md.",
  );
}

export function judgeSubvolume(root: string, takesIncrements: boolean): Finding {
  if (takesIncrements) return ok('volumes can be received incrementally');
  return warning(
    `${root} is a plain directory in a larger BTRFS file system, so every volume is received as a full copy`,
    'Convert it to a subvolume. Stop covey and the apps, ' +
      `run \`mv ${root} ${root}.old\` and \`btrfs subvolume create ${root}\`, ` +
      'then copy the volumes and snapshots with `btrfs send` and `btrfs receive`.',
  );
}

export function judgeLeftovers(root: string, paths: readonly string[]): Finding {
  if (paths.length === 0) return ok('no leftovers from interrupted transfers');
  const names = paths.map((path) => path.slice(path.lastIndexOf('/') + 1));
  const staged = paths.some((path) => path.startsWith(`${root}/snapshots/.`));
  const rest = paths.filter((path) => !path.startsWith(`${root}/snapshots/.`));
  const mends = [
    ...(staged
      ? ['Run `docker restart covey-peer`. The peer removes the leftovers at startup, or logs why it cannot.']
      : []),
    ...(rest.length > 0
      ? [`Copy out any files that you need, then run \`btrfs subvolume delete ${rest.join(' ')}\`.`]
      : []),
  ];
  return warning(`leftovers from interrupted transfers: ${names.join(', ')}`, mends.join(' '));
}

export function judgeTroubles(troubles: readonly Trouble[]): Finding {
  if (troubles.length === 0) return ok('no volume is blocked by leftovers');
  const found = troubles.map(
    ({ volume, path, error }) => `${path} blocks volume ${volume}: ${error.replace(/\.$/, '')}`,
  );
  const paths = troubles.map(({ path }) => path).join(' ');
  return error(
    found.join('; '),
    `Copy out any files that you need, then run \`btrfs subvolume delete ${paths}\`. ` +
      'For a plain directory, use `rm -r`.',
  );
}

function gib(bytes: number): string {
  return (bytes / GIB).toFixed(1);
}

/** A disk of the host, by a folder on it. Sizes in bytes; 0 files: it has no bound of them. */
export interface Disk {
  folder: string;
  size: number;
  free: number;
  files: number;
  freeFiles: number;
}

const room =
  'Check the usage with `df -h` and `docker system df`. ' +
  'Run `docker builder prune` to delete the build cache. If this disk fills up, ' +
  'a volume store in a sparse file on it turns read-only. See docs/guides/disk-space.md.';

/** The disks of releases, images and the peer's own files, and by default the store's file. */
export function hostDiskChecks(disks: () => Promise<readonly Disk[]>): Check[] {
  return checks(room, { 'host disk': async () => together((await disks()).map(judgeHostDisk)) });
}

export function judgeHostDisk({ folder, size, free, files, freeFiles }: Disk): Finding {
  const share = size === 0 ? 0 : free / size;
  const filesShare = files === 0 ? 1 : freeFiles / files;
  const percent = (part: number) => `${Math.floor(part * 100)} %`;
  const found =
    filesShare < share
      ? `the disk of ${folder} has ${freeFiles} free inodes (${percent(filesShare)})`
      : `${gib(free)} of ${gib(size)} GiB are free on the disk of ${folder} (${percent(share)})`;
  const least = Math.min(share, filesShare);
  if (least < 0.05 || free < GIB / 2) return error(found, room);
  return least < 0.15 ? warning(found, room) : ok(found);
}
