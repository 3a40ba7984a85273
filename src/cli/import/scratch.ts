import { rmSync } from 'node:fs';
import { lstat, mkdtemp, readdir, realpath } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runCommand } from '../../lib/command.ts';
import { hasCode, ignoreMissing } from '../../lib/files.ts';

const PREFIX = 'covey-import-';

/**
 * Runs `work` with a temporary directory that only the user can read, and then removes it. It also
 * removes the directories of imports that were killed, because they contain secrets.
 */
export async function withImportDirectory<T>(work: (directory: string) => Promise<T>): Promise<T> {
  const parent = await realpath(tmpdir());
  for (const name of await readdir(parent))
    if (await isAbandoned(parent, name)) await removeTree(join(parent, name));
  const directory = await mkdtemp(join(parent, `${PREFIX}${process.pid}-`));
  const removeAtExit = () => rmSync(directory, { recursive: true, force: true });
  process.once('exit', removeAtExit);
  try {
    return await work(directory);
  } finally {
    await removeTree(directory);
    process.off('exit', removeAtExit);
  }
}

/** Removes a directory, even if it contains read-only directories. */
export async function removeTree(directory: string): Promise<void> {
  // The status is 1 if the directory does not exist.
  await runCommand('chmod', ['-R', 'u+rwX', directory], { accept: [0, 1] });
  rmSync(directory, { recursive: true, force: true });
}

async function isAbandoned(parent: string, name: string): Promise<boolean> {
  const [, pid] = new RegExp(`^${PREFIX}(\\d+)-\\w{6}$`).exec(name) ?? [];
  const stats = pid === undefined ? undefined : await lstat(join(parent, name)).catch(ignoreMissing);
  if (!stats?.isDirectory() || stats.uid !== process.getuid?.()) return false;
  try {
    process.kill(Number(pid), 0);
    return false;
  } catch (thrown) {
    return hasCode(thrown, 'ESRCH');
  }
}
