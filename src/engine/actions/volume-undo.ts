import { z } from 'zod';
import { restoreCommandOf } from '../../app/suggested-commands.ts';
import type { Container } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import { CoveyError } from '../../lib/errors.ts';
import { UNDONE_LABEL } from '../../volumes/snapshot-name.ts';
import type { VolumeStore } from '../../volumes/store.ts';
import { removeSavedVolume, snapshotIfOnlyCopy } from '../../volumes/unchanged.ts';

/** Docker and the volume store: enough to find, replace and remove a node's volumes. */
export interface VolumeDeps {
  engine: Engine;
  store: VolumeStore;
}

/** Returns the remarks for the user in an undo's result. Each is printed after the node's name. */
export const undoRemarksOf = (result: unknown): string[] => z.array(z.string()).safeParse(result).data ?? [];

/**
 * Checks that no running container uses the volumes, because it would keep writing to the data that
 * is replaced. Errors: `refused`.
 */
export async function assertVolumesUnused(
  deps: VolumeDeps,
  volumes: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  for (const { volume, users } of await findVolumeUsers(deps, volumes, signal)) {
    const message = `Volume ${volume} is still in use by ${namesOf(users)}, which covey does not stop with the app.`;
    const hint = `Run \`docker stop ${namesOf(users, ' ')}\`, then run the command again.`;
    throw new CoveyError('refused', message, { hint });
  }
}

/**
 * Like `assertVolumesUnused`, for an undo, which is retried until the containers have stopped. A
 * read-only container loses nothing, so it only gets a remark for `undoRemarksOf`, unless
 * `readersToo` is set. Errors: `refused`.
 */
async function checkUsersBeforeUndo(
  deps: VolumeDeps,
  volumes: readonly string[],
  { signal, readersToo }: { signal: AbortSignal; readersToo: boolean },
): Promise<string[]> {
  const used = await findVolumeUsers(deps, volumes, signal);
  for (const { volume, users } of used) {
    const blocking = readersToo ? users : users.filter((user) => !onlyReads(deps, volume, user));
    if (blocking.length === 0) continue;
    throw new CoveyError(
      'refused',
      `Volume ${volume} is in use outside the app, by ${namesOf(blocking)}. To let the undo continue, run \`docker stop ${namesOf(blocking, ' ')}\`.`,
    );
  }
  return used.map(
    ({ volume, users }) =>
      `still has the replaced data of volume ${volume} mounted in ${namesOf(users)}. Run \`docker restart ${namesOf(users, ' ')}\``,
  );
}

/**
 * Reverts volumes to snapshots, after saving the data written since. Returns remarks for the user.
 * Errors: `refused` while another container writes to one of the volumes.
 * @param app the app, if this node is its master, so that `covey snapshot restore` can use the saved data
 */
export async function revertVolumes(
  deps: VolumeDeps,
  snapshots: readonly (readonly [volume: string, snapshot: string])[],
  { signal, app }: { signal: AbortSignal; app?: string },
): Promise<string[]> {
  const volumes = snapshots.map(([volume]) => volume);
  const remarks = await checkUsersBeforeUndo(deps, volumes, { signal, readersToo: false });
  const saved = new Map<string, string>();
  for (const [volume, snapshot] of snapshots) {
    const name = await snapshotIfOnlyCopy(deps.store, volume, UNDONE_LABEL, { signal });
    await deps.store.restore(volume, snapshot, { keep: false, signal });
    if (name !== null) saved.set(volume, name);
  }
  if (app === undefined || saved.size === 0)
    return [...remarks, ...[...saved].map(([volume, name]) => savedRemark(volume, name))];
  const list = `${saved.size > 1 ? 'volumes' : 'volume'} ${[...saved.keys()].join(', ')}`;
  const command = restoreCommandOf(app, [...saved.values()]);
  return [
    ...remarks,
    `restored the earlier data, and saved ${list} before the undo. To get that data back, run \`${command}\``,
  ];
}

/**
 * Removes the volumes that the undone step added, after saving their data. Returns remarks for the
 * user. Errors: `refused` while another container has one of them mounted.
 * @param dockerVolumes volumes to remove from Docker too, which no container may still reference
 * @param discardsData whether the data is disposable, and is not saved
 */
export async function removeAddedVolumes(
  deps: VolumeDeps,
  volumes: readonly string[],
  dockerVolumes: readonly string[],
  signal: AbortSignal,
  discardsData = false,
): Promise<string[]> {
  const { engine, store } = deps;
  const remarks = await checkUsersBeforeUndo(deps, volumes, { signal, readersToo: true });
  for (const volume of volumes) {
    const saved = discardsData ? null : await snapshotIfOnlyCopy(store, volume, UNDONE_LABEL, { signal });
    if (saved !== null) remarks.push(savedRemark(volume, saved));
    if (dockerVolumes.includes(volume))
      await removeSavedVolume(volume, () => engine.removeVolume(volume, { signal }));
    await store.remove(volume, { signal });
  }
  return remarks;
}

const savedRemark = (volume: string, snapshot: string) =>
  `saved volume ${volume} before the undo, as snapshot ${snapshot}. See docs/guides/recover-files.md`;

/**
 * Returns the running containers that can write to each volume. An undo waits for those that do not
 * belong to the app.
 */
export async function findVolumeWriters(
  deps: VolumeDeps,
  volumes: readonly string[],
  signal: AbortSignal,
): Promise<Map<string, Container[]>> {
  const stored = await deps.store.list();
  const used = await findVolumeUsers(
    deps,
    volumes.filter((volume) => stored.includes(volume)),
    signal,
  );
  return new Map(
    used.map(({ volume, users }) => [volume, users.filter((user) => !onlyReads(deps, volume, user))]),
  );
}

/** Returns the running containers that mount each volume, by its Docker name or by its path. */
async function findVolumeUsers(
  { engine, store }: VolumeDeps,
  volumes: readonly string[],
  signal: AbortSignal,
): Promise<{ volume: string; users: Container[] }[]> {
  if (volumes.length === 0) return [];
  const provisional = await store.provisional();
  const found: { volume: string; users: Container[] }[] = [];
  let all: readonly Container[] | undefined;
  for (const volume of volumes) {
    const users = new Map(
      (await engine.containers({ volume, signal })).map((container) => [container.name, container]),
    );
    // A provisional volume is still waiting for its data, so no container can know its path.
    if (!provisional.includes(volume) && (await store.exists(volume))) {
      all ??= await engine.containers({ signal });
      for (const container of all)
        if (mountsIn(store.volumePath(volume), container).length > 0) users.set(container.name, container);
    }
    const running = [...users.values()].filter(({ state }) => !['created', 'exited', 'dead'].includes(state));
    if (running.length > 0) found.push({ volume, users: running });
  }
  return found;
}

const mountsIn = (directory: string, { mounts }: Container) =>
  mounts.filter(({ source }) => source === directory || source.startsWith(`${directory}/`));

function onlyReads({ store }: Pick<VolumeDeps, 'store'>, volume: string, container: Container): boolean {
  const mounts = mountsIn(store.volumePath(volume), container);
  return mounts.length > 0 && mounts.every(({ writable }) => !writable);
}

const namesOf = (containers: readonly Container[], separator = ', ') =>
  containers.map(({ name }) => name).join(separator);
