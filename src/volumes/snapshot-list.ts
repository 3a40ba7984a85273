import path from 'node:path';
import { MINUTE_MS } from '../lib/durations.ts';
import { describeSubvolumes, listSubvolumeEntries, type Subvolume } from './btrfs.ts';
import type { SubvolumeEntry } from './btrfs-ioctl.ts';
import { bySnapshotDate, parseSnapshotName, type SnapshotName } from './snapshot-name.ts';

type ListedSnapshot = SnapshotName & { subvolume: Subvolume };

/** Lists the snapshots in a directory, including the parts of initial copies. */
interface SnapshotList {
  /** Returns the names of a volume's snapshots in any order, without reading their metadata. */
  namesOf(volume: string): Promise<SnapshotName[]>;
  /** Returns a volume's snapshots, oldest first. */
  of(volume: string): Promise<ListedSnapshot[]>;
  /** Returns a volume's latest plain snapshot that is complete. */
  newestOf(volume: string): Promise<ListedSnapshot | null>;
  /** Returns all snapshots, oldest first. The metadata of read-only ones may be cached. */
  all(): Promise<ListedSnapshot[]>;
}

/** The list of all snapshots shows after this time that a user has made one writable. */
const MAX_CACHE_AGE_MS = 10 * MINUTE_MS;

export function createSnapshotList(directory: string): SnapshotList {
  /** The last list of all snapshots, by subvolume ID. */
  let cache = new Map<number, ListedSnapshot>();
  let clearedAt = performance.now();

  const entriesOf = (volume: string) => listSubvolumeEntries(directory, `${volume}@`);

  async function describe(entries: readonly SubvolumeEntry[]): Promise<ListedSnapshot[]> {
    return (await describeSubvolumes(directory, entries)).flatMap((subvolume) => {
      const name = parseSnapshotName(path.basename(subvolume.path));
      return name ? { ...name, subvolume } : [];
    });
  }

  return {
    namesOf: async (volume) => (await entriesOf(volume)).flatMap(([, name]) => parseSnapshotName(name) ?? []),

    of: async (volume) => (await describe(await entriesOf(volume))).sort(bySnapshotDate),

    async newestOf(volume) {
      const plain = (await entriesOf(volume)).flatMap((entry) => {
        const name = parseSnapshotName(entry[1]);
        return name?.kind === 'plain' ? { name, entry } : [];
      });
      for (const { entry } of plain.sort((a, b) => bySnapshotDate(b.name, a.name))) {
        const [snapshot] = await describe([entry]);
        // Buttervolume received directly into this directory, so a writable snapshot is incomplete.
        if (snapshot?.subvolume.readonly) return snapshot;
      }
      return null;
    },

    async all() {
      const entries = await listSubvolumeEntries(directory, '');
      if (performance.now() - clearedAt > MAX_CACHE_AGE_MS) {
        cache.clear();
        clearedAt = performance.now();
      }
      const current: typeof cache = new Map();
      for (const [id, name] of entries) {
        const cached = cache.get(id);
        if (cached?.name === name && cached.subvolume.readonly) current.set(id, cached);
      }
      for (const added of await describe(entries.filter(([id]) => !current.has(id))))
        current.set(added.subvolume.id, added);
      cache = current;
      return [...current.values()].sort(bySnapshotDate);
    },
  };
}

/** Returns the snapshots of several volumes, oldest first, with current metadata. */
export async function snapshotsOfVolumes(
  store: { snapshots(volume: string): Promise<ListedSnapshot[]> },
  volumes: readonly string[],
): Promise<ListedSnapshot[]> {
  const lists = await Promise.all([...new Set(volumes)].map((volume) => store.snapshots(volume)));
  return lists.flat().sort(bySnapshotDate);
}
