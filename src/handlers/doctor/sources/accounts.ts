import { readFile, stat } from 'node:fs/promises';
import { ifExists, readIfExists } from '../../../lib/files.ts';
import type { AccountSource, PathPermissions, StoreMount } from '../checks/accounts.ts';
import type { NodeCheckDeps } from './deps.ts';

/** The settings file that `install.sh` writes. */
const SETTINGS_FILE = '/etc/covey/covey.yml';

export function createAccountSource({
  config: { deploy, state },
  store: { root },
}: {
  config: Pick<NodeCheckDeps['config'], 'deploy' | 'state'>;
  store: Pick<NodeCheckDeps['store'], 'root'>;
}): AccountSource {
  return {
    directories: async () => {
      const all = await Promise.all([deploy, state, root].map(readPermissions));
      return all.filter((permissions) => permissions !== undefined);
    },
    settings: async () => {
      const permissions = await readPermissions(SETTINGS_FILE);
      return permissions && { ...permissions, text: (await readIfExists(SETTINGS_FILE)) ?? '' };
    },
    mount: () => readStoreMount(root),
  };
}

/** Returns undefined if the store is only part of a file system. */
export async function readStoreMount(root: string): Promise<StoreMount | undefined> {
  const found = parseStoreMount(root, await readFile('/proc/self/mountinfo', 'utf8'));
  if (found === undefined) return undefined;
  const { device, options } = found;
  const loop = /^\/dev\/(loop\d+)$/.exec(device)?.[1];
  const file = loop && (await readIfExists(`/sys/block/${loop}/loop/backing_file`))?.trim();
  return { root, options, file: file || undefined };
}

async function readPermissions(path: string): Promise<PathPermissions | undefined> {
  const stats = await ifExists(stat(path));
  return stats && { path, mode: stats.mode & 0o777 };
}

/**
 * Returns the mount options and the device of a directory from the text of `/proc/self/mountinfo`.
 * Returns undefined if only part of a file system is mounted there, as with a store that shares the
 * host's disk, because the host's programs then determine the options.
 */
export function parseStoreMount(
  root: string,
  mountinfo: string,
): (Pick<StoreMount, 'options'> & { device: string }) | undefined {
  const lines = mountinfo.split('\n').map((line) => line.split(' '));
  const last = lines.findLast(([, , , , mountPoint]) => mountPoint === root);
  if (last === undefined || last[3] !== '/') return undefined;
  return { options: last[5]?.split(',') ?? [], device: last[last.indexOf('-') + 2] ?? '' };
}
