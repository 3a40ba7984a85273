import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { runCommand } from '../../src/lib/command.ts';
import { initCa, issueCertificate } from '../../src/rpc/ca.ts';
import { openVolumeStore } from '../../src/volumes/store.ts';

export const MIB = 1024 * 1024;

/**
 * The test environment: certificates, and two stores on separate file systems. Store `a` has a
 * volume with two snapshots, and store `b` is empty.
 */
export interface Stage {
  directory: string;
  /** The first snapshot, and a second one after 1% of the data has changed. */
  snapshots: [first: string, second: string];
  /**
   * Empties `b` and drops the page cache of `a`, as on a node that has not read its volume
   * recently.
   */
  reset(): Promise<void>;
  dispose(): Promise<void>;
}

/** The content of the volume: incompressible bytes, or rows like those in a database file. */
export type Content = 'random' | 'rows';

/**
 * Creates the environment in a new directory under `on`, or in memory if `on` is null. `size` is
 * the size of the volume in MiB.
 */
export async function setStage(
  on: string | null,
  size: number,
  tmp: string,
  content: Content = 'random',
): Promise<Stage> {
  const directory = await mkdtemp(join(on ?? tmp, 'covey-bench-'));
  const undo: (() => Promise<unknown>)[] = [() => rm(directory, { recursive: true })];
  const dispose = async () => {
    for (const step of undo.splice(0).reverse()) await step();
  };
  const image = (name: string) => join(directory, `${name}.img`);
  const mount = (name: string) => runCommand('mount', ['-o', 'loop', image(name), join(directory, name)]);
  try {
    if (on === null) {
      await runCommand('mount', ['-t', 'tmpfs', '-o', `size=${3 * size + 1024}M`, 'tmpfs', directory]);
      undo.push(() => runCommand('umount', [directory]));
    }
    for (const name of ['a', 'b']) {
      await mkdir(join(directory, name));
      await runCommand('truncate', ['-s', `${2 * size + 1024}M`, image(name)]);
      await runCommand('mkfs.btrfs', ['-q', '-K', image(name)]);
      await mount(name);
      undo.push(() => runCommand('umount', [join(directory, name)]));
    }
    await initCa({ dir: join(directory, 'ca') });
    for (const name of ['node1', 'node2'])
      await issueCertificate({ name, role: 'peer', dir: join(directory, 'ca'), out: join(directory, name) });
    const snapshots = await makeData(join(directory, 'a'), size, content);
    return {
      directory,
      snapshots,
      dispose,
      reset: async () => {
        await empty(join(directory, 'b'));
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

/**
 * Creates a volume, takes a snapshot, overwrites 1% with random bytes at 100 offsets, and takes a
 * second snapshot.
 */
async function makeData(root: string, size: number, content: Content): Promise<[string, string]> {
  const store = await openVolumeStore(root);
  await store.create('db');
  const file = join(store.volumePath('db'), 'data');
  const dd = (...args: string[]) =>
    runCommand('dd', ['if=/dev/urandom', `of=${file}`, 'conv=notrunc', ...args]);
  if (content === 'rows') await writeFile(file, rows(size));
  else await dd('bs=1M', `count=${size}`);
  const first = await store.snapshot('db');
  const blockBytes = Math.max(4096, Math.floor((size * MIB) / 100 / 100 / 4096) * 4096);
  for (let index = 0; index < 100; index++) {
    const at = Math.floor((index * size * MIB) / 100 / blockBytes);
    await dd(`bs=${blockBytes}`, 'count=1', `seek=${at}`);
  }
  const second = await store.snapshot('db');
  await runCommand('sync', []);
  return [first, second];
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
async function empty(root: string): Promise<void> {
  const store = await openVolumeStore(root);
  for (const { name } of await store.snapshots()) await store.removeSnapshot(name);
  await runCommand('btrfs', ['filesystem', 'sync', root]);
  await runCommand('btrfs', ['subvolume', 'sync', root]);
}
