import { randomBytes } from 'node:crypto';
import { open, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { runCommand } from '../../../../src/lib/command.ts';
import type { BtrfsMount } from '../../../support/btrfs.ts';

/** Writes a file, and overwrites some of its bytes in the unmounted image. Returns the file's path. */
export async function writeCorruptFile({ path }: BtrfsMount): Promise<string> {
  const [file, image] = [join(path, 'rows'), join(path, '../image')];
  const content = randomBytes(64 * 1024);
  await writeFile(file, content);
  await runCommand('umount', [path]);
  const offset = (await readFile(image)).indexOf(content.subarray(0, 64));
  const handle = await open(image, 'r+');
  await handle.write('corrupted', offset);
  await handle.close();
  await runCommand('mount', ['-o', 'loop', image, path]);
  return file;
}
