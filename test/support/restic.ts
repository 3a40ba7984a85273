import { chmod, copyFile, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { exclusive } from '../../lab/exclusive.ts';
import { runCommand } from '../../src/lib/command.ts';
import { unpackDebian13Packages } from './docker-tools.ts';

const PROGRAM = '/usr/local/bin/restic';

async function isInstalled(): Promise<boolean> {
  const { stdout } = await runCommand('env', ['restic', 'version'], { accept: [0, 127] });
  const [, major = 0, minor = 0] = /^restic (\d+)\.(\d+)/.exec(stdout) ?? [];
  return Number(major) > 0 || Number(minor) >= 18;
}

/**
 * Installs the restic of Debian 13, which the peer's image contains. Debian 12 has 0.14, with other
 * exit codes, options and retries.
 */
export async function installRestic(): Promise<void> {
  if (await isInstalled()) return;
  const install = async () => {
    if (await isInstalled()) return;
    await unpackDebian13Packages(['restic'], async (files) => {
      await copyFile(join(files, 'usr/bin/restic'), `${PROGRAM}.new`);
      await chmod(`${PROGRAM}.new`, 0o755);
      await rename(`${PROGRAM}.new`, PROGRAM);
    });
  };
  await exclusive('covey-restic', () => undefined, undefined, install);
}
