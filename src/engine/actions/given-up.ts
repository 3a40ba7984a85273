import { z } from 'zod';
import type { Container } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import { CoveyError } from '../../lib/errors.ts';
import { UNDONE } from '../../volumes/snapshot-name.ts';
import type { Store } from '../../volumes/store.ts';
import { keepOnlyCopy, removeKept } from '../../volumes/unchanged.ts';

/** Docker and the volume store: enough to find, replace and remove a node's volumes. */
export interface VolumeDeps {
  engine: Engine;
  store: Store;
}

/** What people have to know of an undo, to be read behind the name of its node. */
export const remarksOf = (result: unknown): string[] => z.array(z.string()).safeParse(result).data ?? [];

/** A container would go on writing to the volume that is replaced. Errors: `refused`. */
export async function assertUnused(
  deps: VolumeDeps,
  volumes: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  for (const { volume, users } of await usersOf(deps, volumes, signal)) {
    const message = `Volume ${volume} is still in use by ${namesOf(users)}, which covey does not stop with the app.`;
    const hint = `Run \`docker stop ${namesOf(users, ' ')}\`, then run the command again.`;
    throw new CoveyError('refused', message, { hint });
  }
}

/**
 * The same before an undo, which is tried again until they have ended. Who only reads loses nothing
 * by it, and is what it resolves with, for `remarksOf`. Errors: `refused`.
 */
async function awaitUsers(
  deps: VolumeDeps,
  volumes: readonly string[],
  { signal, readersToo }: { signal: AbortSignal; readersToo: boolean },
): Promise<string[]> {
  const used = await usersOf(deps, volumes, signal);
  for (const { volume, users } of used) {
    const awaited = readersToo ? users : users.filter((user) => !onlyReads(deps, volume, user));
    if (awaited.length === 0) continue;
    throw new CoveyError(
      'refused',
      `Volume ${volume} is in use outside the app, by ${namesOf(awaited)}. To let the undo continue, run \`docker stop ${namesOf(awaited, ' ')}\`.`,
    );
  }
  return used.map(
    ({ volume, users }) =>
      `still has the replaced data of volume ${volume} mounted in ${namesOf(users)}. Run \`docker restart ${namesOf(users, ' ')}\``,
  );
}

/**
 * Puts snapshots back in the place of volumes. What these have got since is kept. Errors: `refused`
 * while others write to one.
 * @param app where this node is its master, of whose snapshots `covey restore` takes one
 */
export async function putBack(
  deps: VolumeDeps,
  snapshots: readonly (readonly [volume: string, snapshot: string])[],
  { signal, app }: { signal: AbortSignal; app?: string },
): Promise<string[]> {
  const volumes = snapshots.map(([volume]) => volume);
  const remarks = await awaitUsers(deps, volumes, { signal, readersToo: false });
  for (const [volume, snapshot] of snapshots) {
    const kept = await keepOnlyCopy(deps.store, volume, UNDONE, { signal });
    await deps.store.restore(volume, snapshot, { keep: false, signal });
    if (kept === null) continue;
    remarks.push(
      app === undefined
        ? keptAs(volume, kept)
        : `saved volume ${volume} before the undo. To get that data back, run \`covey restore ${app} --snapshot ${kept}\``,
    );
  }
  return remarks;
}

/**
 * Removes volumes that were not there before what is undone. What they have got is kept. Errors:
 * `refused` while others have one mounted.
 * @param known those that Docker has to forget too, once no container has them any more
 */
export async function removeAdded(
  deps: VolumeDeps,
  volumes: readonly string[],
  known: readonly string[],
  signal: AbortSignal,
): Promise<string[]> {
  const { engine, store } = deps;
  const remarks = await awaitUsers(deps, volumes, { signal, readersToo: true });
  for (const volume of volumes) {
    const kept = await keepOnlyCopy(store, volume, UNDONE, { signal });
    if (kept !== null) remarks.push(keptAs(volume, kept));
    if (known.includes(volume)) await removeKept(volume, () => engine.removeVolume(volume, { signal }));
    await store.remove(volume, { signal });
  }
  return remarks;
}

const keptAs = (volume: string, snapshot: string) =>
  `saved volume ${volume} before the undo, as snapshot ${snapshot}. See docs/guides/volumes.md`;

/** Volume -> the running containers that may write to it: an undo waits for those of others. */
export async function writersOf(
  deps: VolumeDeps,
  volumes: readonly string[],
  signal: AbortSignal,
): Promise<Map<string, Container[]>> {
  const stored = await deps.store.list();
  const used = await usersOf(
    deps,
    volumes.filter((volume) => stored.includes(volume)),
    signal,
  );
  return new Map(
    used.map(({ volume, users }) => [volume, users.filter((user) => !onlyReads(deps, volume, user))]),
  );
}

/** The containers that run with the volumes, by Docker's name of it or by its path. */
async function usersOf(
  { engine, store }: VolumeDeps,
  volumes: readonly string[],
  signal: AbortSignal,
): Promise<{ volume: string; users: Container[] }[]> {
  if (volumes.length === 0) return [];
  const provisional = await store.provisional();
  const found: { volume: string; users: Container[] }[] = [];
  let all: readonly Container[] | undefined;
  for (const volume of volumes) {
    const users = new Map((await engine.containers({ volume, signal })).map((one) => [one.name, one]));
    // What is about to get its data has no path that anybody could know.
    if (!provisional.includes(volume) && (await store.exists(volume))) {
      all ??= await engine.containers({ signal });
      for (const one of all) if (mountsIn(store.volumePath(volume), one).length > 0) users.set(one.name, one);
    }
    const running = [...users.values()].filter(({ state }) => !['created', 'exited', 'dead'].includes(state));
    if (running.length > 0) found.push({ volume, users: running });
  }
  return found;
}

const mountsIn = (folder: string, { mounts }: Container) =>
  mounts.filter(({ source }) => source === folder || source.startsWith(`${folder}/`));

function onlyReads({ store }: Pick<VolumeDeps, 'store'>, volume: string, container: Container): boolean {
  const mounts = mountsIn(store.volumePath(volume), container);
  return mounts.length > 0 && mounts.every(({ writable }) => !writable);
}

const namesOf = (containers: readonly Container[], between = ', ') =>
  containers.map(({ name }) => name).join(between);
