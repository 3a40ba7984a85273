import { readFile, stat } from 'node:fs/promises';
import type { AccountSource, Place, StoreMount } from '../../doctor/accounts.ts';
import { hasCode, readIfThere } from '../../lib/files.ts';
import type { ExaminerDeps } from './deps.ts';

/** Where `install.sh` puts the settings. */
const SETTINGS = '/etc/covey/covey.yml';

export function accounts({
  config: { deploy, state },
  store: { root },
}: {
  config: Pick<ExaminerDeps['config'], 'deploy' | 'state'>;
  store: Pick<ExaminerDeps['store'], 'root'>;
}): AccountSource {
  return {
    folders: async () => {
      const places = await Promise.all([deploy, state, root].map(placeOf));
      return places.filter((place) => place !== undefined);
    },
    settings: async () => {
      const place = await placeOf(SETTINGS);
      return place && { ...place, text: (await readIfThere(SETTINGS)) ?? '' };
    },
    mount: () => readStoreMount(root),
  };
}

/** Returns undefined if the store is only a part of a filesystem. */
export async function readStoreMount(root: string): Promise<StoreMount | undefined> {
  const found = storeMount(root, await readFile('/proc/self/mountinfo', 'utf8'));
  if (found === undefined) return undefined;
  const { device, options } = found;
  const loop = /^\/dev\/(loop\d+)$/.exec(device)?.[1];
  const file = loop && (await readIfThere(`/sys/block/${loop}/loop/backing_file`))?.trim();
  return { root, options, file: file || undefined };
}

async function placeOf(path: string): Promise<Place | undefined> {
  try {
    return { path, mode: (await stat(path)).mode & 0o777 };
  } catch (thrown) {
    if (hasCode(thrown, 'ENOENT')) return undefined;
    throw thrown;
  }
}

/**
 * How a folder is mounted, by `/proc/self/mountinfo`; undefined where only a part of a filesystem
 * is there, as of a store that shares the host's disk: its options are those of the host's
 * programs.
 */
export function storeMount(
  root: string,
  mountinfo: string,
): (Pick<StoreMount, 'options'> & { device: string }) | undefined {
  const lines = mountinfo.split('\n').map((line) => line.split(' '));
  const last = lines.findLast(([, , , , place]) => place === root);
  if (last === undefined || last[3] !== '/') return undefined;
  return { options: last[5]?.split(',') ?? [], device: last[last.indexOf('-') + 2] ?? '' };
}
