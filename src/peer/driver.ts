import type { Config } from '../config/schema.ts';
import type { MountGuard } from '../engine/guards/mounts.ts';
import { CoveyError } from '../lib/errors.ts';
import type { Logger } from '../lib/logger.ts';
import { toldBy } from '../observed/told.ts';
import { serveDriver, volumeDriver } from '../volumes/driver.ts';
import { lastOf } from '../volumes/snapshot-name.ts';
import type { Store } from '../volumes/store.ts';
import type { NodeGossip } from './gossip/gossip.ts';

interface Guarded {
  store: Pick<Store, 'list' | 'snapshots'>;
  mounts: Pick<MountGuard, 'ownerHere'>;
  /** Whether an operation runs a script of the app here, which may begin on nothing. */
  remakes(app: string): boolean;
  /** Another node that has a replica of the volume, as far as this one knows. */
  replicaOn(volume: string): string | undefined;
}

export function startDriver(
  { driver, node }: Pick<Config, 'driver' | 'node'>,
  {
    store,
    mounts,
    remakes,
    gossip,
    logger,
  }: Pick<Guarded, 'remakes'> & {
    store: Store;
    mounts: MountGuard;
    gossip: Pick<NodeGossip, 'states'>;
    logger: Logger;
  },
): ReturnType<typeof serveDriver> {
  const replicaOn = (volume: string) =>
    [...gossip.states()].find(
      ([name, state]) =>
        name !== node && toldBy(state).volumes.some((one) => one.volume === volume && one.newest),
    )?.[0];
  const mayMount = mountsAsGuarded(store, mounts);
  const mayCreate = createsAsGuarded({ store, mounts, remakes, replicaOn }, driver.name);
  return serveDriver(driver.name, volumeDriver({ store, log: logger, mayMount, mayCreate }), {
    folder: driver.pluginDir,
  });
}

/** Refuses what the guard refuses, and a provisional volume to all but the step that made it. */
export function mountsAsGuarded(
  store: Pick<Store, 'provisional'>,
  mounts: Pick<MountGuard, 'refusal' | 'allows'>,
) {
  return async (volume: string): Promise<void> => {
    const reason = mounts.refusal(volume);
    // Why a volume is not mounted here: its app's master is another node, or it is just being
    // moved.
    if (reason !== undefined) throw new CoveyError('refused', reason);
    if (mounts.allows(volume) || !(await store.provisional()).includes(volume)) return;
    throw new CoveyError(
      'refused',
      `Volume ${volume} is not ready: an unfinished move is still transferring its data.`,
      {
        hint: 'Wait for the move to finish. Run `covey status` to check on it.',
      },
    );
  };
}

/**
 * Refuses to make a volume in which an app has its data by the records, and which is gone: the app
 * would begin on nothing, and no deploy would notice. One without any snapshot was never made.
 */
export function createsAsGuarded({ store, mounts, remakes, replicaOn }: Guarded, driver: string) {
  return async (volume: string): Promise<void> => {
    const app = mounts.ownerHere(volume);
    const empty =
      'To start without the data instead, ' +
      `run \`docker volume create --driver ${driver} --opt empty=true ${volume}\`.`;
    if (app === null) {
      throw new CoveyError(
        'refused',
        `Cannot create volume ${volume}: it may belong to an app, ` +
          'and this node has not read the records from Consul yet.',
        { hint: 'Try again when Consul is reachable.' },
      );
    }
    if (app === undefined || remakes(app.name)) return;
    const snapshots = await store.snapshots();
    const last = (of: string) =>
      lastOf(snapshots.filter((one) => one.volume === of && one.subvolume.readonly))?.name;
    const replica = replicaOn(volume);
    if (last(volume) === undefined && replica === undefined) return;
    const there = await store.list();
    const lost = app.volumes.filter((each) => !there.includes(each)).flatMap((each) => last(each) ?? []);
    const back =
      last(volume) === undefined
        ? `Fail over to ${replica}, which has a replica. See docs/guides/failures.md, "When a volume is lost".`
        : 'To restore it and start the app, ' +
          `run \`covey restore ${app.name} ${lost.map((name) => `--snapshot ${name}`).join(' ')}\`.`;
    throw new CoveyError('refused', `Volume ${volume} of ${app.name} is missing from this node.`, {
      hint: `${back} ${empty}`,
    });
  };
}
