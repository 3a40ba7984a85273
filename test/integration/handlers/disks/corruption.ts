import { randomBytes } from 'node:crypto';
import { open, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { runCommand } from '../../../../src/lib/command.ts';
import type { BtrfsMount } from '../../../support/btrfs.ts';

/**
 * Writes a file, and overwrites some of its bytes in the image. Returns the file's path.
 *
 * Direct I/O keeps the file out of the page cache. Unmounting would neither flush nor evict it while
 * another mount namespace, such as that of a starting container, has a copy of the mount.
 */
export async function writeCorruptFile({ path }: BtrfsMount): Promise<string> {
  const [file, image, source] = [join(path, 'rows'), join(path, '../image'), join(path, '../rows')];
  const content = randomBytes(64 * 1024);
  await writeFile(source, content);
  await runCommand('dd', [`if=${source}`, `of=${file}`, 'bs=64K', 'oflag=direct']);
  // A scrub checks only the data of committed transactions.
  await runCommand('btrfs', ['filesystem', 'sync', path]);

  const offset = (await readFile(image)).indexOf(content.subarray(0, 64));
  if (offset < 0) throw new Error(`The content of ${file} is not in ${image}.`);
  const handle = await open(image, 'r+');
  await handle.write('corrupted', offset);
  await handle.close();
  return file;
}
