import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, open, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runCommand } from '../../src/lib/command.ts';
import { initCa, issueCertificate } from '../../src/rpc/ca.ts';
import { formatSnapshotName } from '../../src/volumes/snapshot-name.ts';
import { openVolumeStore } from '../../src/volumes/store.ts';
import { type HandoffOptions, MIB } from './options.ts';

/**
 * The test environment: certificates, and two stores on separate file systems. Store `a` has a
 * volume with snapshots that store `b` does not have.
 */
export interface Stage {
  directory: string;
  /** The snapshot of the full copy, and one for each increment. */
  snapshots: string[];
  /**
   * Removes these snapshots from `b` and drops the page cache of `a`, as on a node that has not
   * read its volume recently.
   */
  reset(): Promise<void>;
  dispose(): Promise<void>;
}

/** Creates the environment in a new directory under `on`, or in memory if `on` is null. */
export async function setStage(
  on: string | null,
  options: HandoffOptions,
  signal: AbortSignal,
): Promise<Stage> {
  const { files, increments, change = 0 } = options;
  const size = Math.ceil(options.size + (4 * files + increments * change) / 1024);
  const directory = await mkdtemp(join(on ?? tmpdir(), 'covey-bench-'));
  const undo: (() => Promise<unknown>)[] = [() => rm(directory, { recursive: true })];
  const dispose = async () => {
    for (const step of undo.splice(0).reverse()) await step();
  };
  const image = (name: string) => join(directory, `${name}.img`);
  const mount = (name: string) => runCommand('mount', ['-o', 'loop', image(name), join(directory, name)]);
  // After an abort, a btrfs process may still be exiting.
  const unmount = (point: string) => runCommand('umount', ['--lazy', point]);
  try {
    if (on === null) {
      await runCommand('mount', ['-t', 'tmpfs', '-o', `size=${3 * size + 1024}M`, 'tmpfs', directory]);
      undo.push(() => unmount(directory));
    }
    for (const name of ['a', 'b']) {
      await mkdir(join(directory, name));
      await runCommand('truncate', ['-s', `${2 * size + 1024}M`, image(name)]);
      await runCommand('mkfs.btrfs', ['-q', '-K', image(name)]);
      await mount(name);
      undo.push(() => unmount(join(directory, name)));
      await addOlderSnapshots(join(directory, name), options.snapshots, signal);
    }
    await initCa({ dir: join(directory, 'ca') });
    for (const name of ['node1', 'node2'])
      await issueCertificate({ name, role: 'peer', dir: join(directory, 'ca'), out: join(directory, name) });
    const snapshots = await makeData(join(directory, 'a'), options, signal);
    return {
      directory,
      snapshots,
      dispose,
      reset: async () => {
        await removeReceived(join(directory, 'b'), snapshots);
        if (on === null) return;
        await runCommand('umount', [join(directory, 'a')]);
        // Drops the image file from the page cache.
        await runCommand('dd', [`of=${image('a')}`, 'oflag=nocache', 'conv=notrunc,fdatasync', 'count=0']);
        await mount('a');
      },
    };
  } catch (error) {
    await dispose();
    throw error;
  }
}

/** Creates the volume, with `count` snapshots that the other store does not have. */
async function addOlderSnapshots(root: string, count: number, signal: AbortSignal): Promise<void> {
  const store = await openVolumeStore(root);
  await store.create('db');
  for (let index = 0; index < count; index++) {
    const target = store.snapshotPath(formatSnapshotName('db', Date.UTC(2020, 0, 1, 0, index) * 1000));
    await runCommand('btrfs', ['subvolume', 'snapshot', '-r', store.volumePath('db'), target], { signal });
  }
}

const BLOCK_BYTES = 4096;

/**
 * Fills the volume and creates a snapshot. For each increment, overwrites the large file with
 * random bytes at up to 100 offsets, and creates another snapshot.
 */
async function makeData(root: string, options: HandoffOptions, signal: AbortSignal): Promise<string[]> {
  const { size, content, files, increments, change = (size * 1024) / 100 } = options;
  const store = await openVolumeStore(root);
  const volume = store.volumePath('db');
  await writeFile(join(volume, 'data'), content === 'rows' ? rows(size) : randomMebibytes(size), { signal });
  const smallFiles = ['-b', '100', '-a', '6', '-', join(volume, 'file-')];
  await runCommand('split', smallFiles, { input: randomBytes(100 * files), signal });
  const snapshots = [await store.snapshot('db')];
  const blocks = Math.floor((change * 1024) / BLOCK_BYTES);
  const writes = Math.min(100, blocks);
  await using file = await open(join(volume, 'data'), 'r+');
  while (snapshots.length <= increments) {
    for (let index = 0; index < writes; index++) {
      const position = Math.floor((index * size * MIB) / writes / BLOCK_BYTES) * BLOCK_BYTES;
      await file.write(randomBytes(Math.floor(blocks / writes) * BLOCK_BYTES), { position });
    }
    snapshots.push(await store.snapshot('db', { signal }));
  }
  await store.flush();
  return snapshots;
}

function* randomMebibytes(count: number): Generator<Buffer> {
  for (let index = 0; index < count; index++) yield randomBytes(MIB);
}

/**
 * The rows repeat after this size. Compression cannot exploit that, because it works on chunks of
 * 256 KiB.
 */
const UNIQUE_MIB = 8;

/**
 * Returns the orders of a shop, each with a number, a time, a customer, a price and a random key.
 */
function rows(size: number): Buffer[] {
  const states = ['open', 'paid', 'packed', 'sent', 'returned'];
  const text = Array.from({ length: (UNIQUE_MIB * MIB) / 64 }, (_, id) =>
    [
      id,
      new Date(1_700_000_000_000 + id * 7_919).toISOString(),
      `customer-${(id * 7_907) % 100_003}@example.com`,
      states[id % 5],
      ((id * 104_729) % 99_991) / 100,
      randomBytes(12).toString('hex'),
    ].join('\t'),
  );
  const unique = Buffer.from(text.join('\n')).subarray(0, UNIQUE_MIB * MIB);
  return Array.from({ length: Math.ceil(size / UNIQUE_MIB) }, () => unique);
}

/** Removes the received snapshots and waits until their space is freed. */
async function removeReceived(root: string, snapshots: string[]): Promise<void> {
  const store = await openVolumeStore(root);
  for (const name of snapshots) await store.removeSnapshot(name);
  await runCommand('btrfs', ['filesystem', 'sync', root]);
  await runCommand('btrfs', ['subvolume', 'sync', root]);
}
