import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, rm, statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { CoveyError } from '../../../lib/errors.ts';
import { readIfExists, writeIfChanged, writeNewFile } from '../../../lib/files.ts';
import { MEMORY_FILESYSTEM_TYPES } from '../../secrets/index.ts';

/**
 * Writes a file that only the peer can read, or removes it if `text` is undefined.
 * Errors: `refused` if the file would be on a disk.
 */
export async function setCredentialFile(path: string, text: string | undefined): Promise<void> {
  // This runs every few seconds, and the check costs much less than a failing removal.
  if (text === undefined) return existsSync(path) ? await rm(path, { force: true }) : undefined;
  if ((await readIfExists(path)) === `${text}\n`) return;
  const directory = dirname(path);
  await mkdir(directory, { recursive: true, mode: 0o700 });
  if (!MEMORY_FILESYSTEM_TYPES.includes((await statfs(directory)).type))
    throw new CoveyError(
      'refused',
      `${directory} is on a disk, but credentials may only be stored in memory.`,
      {
        hint: 'Run `covey node doctor` and follow the hint of the check `secrets`.',
      },
    );
  await writeNewFile(path, `${text}\n`, { mode: 0o600, overwrite: true });
}

/**
 * Stores CA certificates and returns their path, which changes with the content. Earlier files stay,
 * because the configuration with which Caddy restarts may still name one.
 */
export async function writeCaFile(root: string, pem: string): Promise<string> {
  const path = join(root, 'trusted-cas', `${hash('sha256', pem).slice(0, 16)}.pem`);
  await writeIfChanged(path, pem, { sync: true });
  return path;
}
