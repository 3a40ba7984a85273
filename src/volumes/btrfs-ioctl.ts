// `btrfs subvolume show` and `list` read every subvolume of the file system, even to describe one.
// The kernel can look up a single one, but only through ioctls, which btrfs-ioctl.pl makes. It also
// creates and deletes snapshots, because starting `btrfs` would block the peer and prolong an app's freeze.
import { constants } from 'node:os';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { CoveyError } from '../lib/errors.ts';
import { createCoprocess, createCoprocessPool, NO_TIMEOUT_MS } from './coprocess.ts';

/** The BTRFS metadata of a subvolume. UUIDs are in lower case, with dashes. */
export interface SubvolumeMetadata {
  id: number;
  uuid: string;
  /** The UUID of the subvolume that this one is a snapshot of. */
  parentUuid: string | null;
  /** The UUID of the subvolume on the sending machine, if this one was received completely. */
  receivedUuid: string | null;
  /** Increases with every transaction that changes the subvolume. */
  generation: number;
  createdAtGeneration: number;
  /** The last transaction that changed a file. Creating a snapshot does not advance it. */
  changedAtGeneration: number;
  readonly: boolean;
  /** Whether the subvolume contains other subvolumes. */
  hasNested: boolean;
}

export type SubvolumeEntry = [id: number, name: string];

/** The type of the items that each operation returns. */
interface IoctlResults {
  /** The subvolume that contains the directory. */
  show: SubvolumeMetadata;
  /** The subvolumes with the given IDs, without deleted ones. */
  describe: SubvolumeMetadata;
  /** The subvolumes directly inside the directory whose names have the given prefix. */
  entries: SubvolumeEntry;
  /** The relative paths of the subvolume's children. */
  nested: string;
  /** Whether the subvolume's tree has a leaf that is newer than the given generation. */
  changed: boolean;
  /** Whether copy-on-write is disabled for the directory. */
  nocow: boolean;
  /** Creates a snapshot in the directory. Takes its name, the source's path, and 1 for read-only. */
  snapshot: never;
  /** Writes out the cached data of the subvolume. See flush.ts. */
  flush: never;
  /** These create or delete the subvolume with the given name in the directory. */
  create: never;
  delete: never;
  /** Commits the running transaction, without writing out cached data. */
  commit: never;
  /** Swaps an entry of the directory with a path. Takes the number of `renameat2`, the name and the path. */
  exchange: never;
  sync: never;
  /** The UUID of the file system. */
  filesystem: string;
  /** Waits for write access and for the running commit, as a write would. It causes no disk I/O. */
  probe: never;
}

const PROGRAM = fileURLToPath(new URL('./btrfs-ioctl.pl', import.meta.url));

const queries = createCoprocess('perl', [PROGRAM]);
/** These can take seconds, and must not delay the queries or each other. */
const changes = createCoprocessPool('perl', [PROGRAM]);
/** A process that hangs in the kernel cannot be killed, so a timeout would only add more of them. */
const probes = createCoprocess('perl', [PROGRAM], NO_TIMEOUT_MS);
const CHANGE_LABELS: Partial<Record<keyof IoctlResults, string>> = {
  snapshot: 'Creating a snapshot in',
  flush: 'Flushing',
  create: 'Creating a subvolume in',
  delete: 'Deleting a subvolume in',
  commit: 'Committing the file system of',
  exchange: 'Replacing a subvolume in',
  sync: 'Syncing',
};

/**
 * Errors: `not-found` if the directory does not exist, `failed`, and those of `Coprocess`. If a system
 * call has failed, the error's cause has its `code`, such as `EROFS`.
 */
export async function btrfsIoctl<Operation extends keyof IoctlResults>(
  operation: Operation,
  directory: string,
  args: readonly (string | number)[],
  signal: AbortSignal | undefined,
): Promise<IoctlResults[Operation][]> {
  const words = [resolve(directory), ...args].map((each) =>
    typeof each === 'string' ? Buffer.from(each).toString('hex') : each,
  );
  const change = CHANGE_LABELS[operation];
  const label = `${change ?? 'Reading the BTRFS metadata of'} ${directory}`;
  const program = operation === 'probe' ? probes : change ? changes : queries;
  const line = await program([operation, ...words].join(' '), { label, signal });
  const response: IoctlResults[Operation][] | { errno: number; message: string } = JSON.parse(line);
  if (Array.isArray(response)) return response;
  const [code] = Object.entries(constants.errno).find(([, errno]) => errno === response.errno) ?? [];
  const cause = Object.assign(new Error(response.message), { code });
  const message = `${label} failed: ${response.message}.`;
  throw new CoveyError(code === 'ENOENT' ? 'not-found' : 'failed', message, { cause });
}
