import type { NodeGossip } from '../../cluster/node-gossip.ts';
import type { Config } from '../../config/schema.ts';
import type { Engine } from '../../docker/engine.ts';
import type { MountGuard } from '../../engine/guards/mounts.ts';
import type { LeaseKeeper } from '../../lease/keeper.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { pollUntil } from '../../lib/retry.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { publishedFactsOf } from '../../observed/node-facts.ts';
import { createVolumeDriver, serveVolumeDriver } from '../../volumes/driver.ts';
import { lastVolumeStateOf } from '../../volumes/snapshot-name.ts';
import type { VolumeStore } from '../../volumes/store.ts';

/** Docker waits about 30 s for a mount, and does not try to start the container again. */
const LEASE_WAIT = { timeoutMs: 20_000, intervalMs: 100 };

type MountLease = Pick<LeaseKeeper, 'isPaused' | 'forbids' | 'requestRestart'>;

interface CreateCheckDeps {
  store: Pick<VolumeStore, 'list' | 'snapshots'>;
  mounts: Pick<MountGuard, 'ownerHere'>;
  /**
   * Returns whether an operation is running, or has run, one of the app's scripts here. A script
   * may remove a volume in order to start with an empty one.
   */
  remakes(app: string): boolean;
  /** Returns another node that, according to gossip, has a replica of the volume. */
  replicaOn(volume: string): string | undefined;
}

export function startVolumeDriver(
  { driver, node }: Pick<Config, 'driver' | 'node'>,
  {
    store,
    mounts,
    lease,
    remakes,
    gossip,
    engine,
    logger,
  }: Pick<CreateCheckDeps, 'remakes'> & {
    store: VolumeStore;
    mounts: MountGuard;
    lease: MountLease;
    gossip: Pick<NodeGossip, 'states'>;
    engine: Pick<Engine, 'containers'>;
    logger: Logger;
  },
): ReturnType<typeof serveVolumeDriver> {
  const replicaOn = (volume: string) =>
    [...gossip.states()].find(
      ([name, state]) =>
        name !== node &&
        publishedFactsOf(state).volumes.some((each) => each.volume === volume && each.newest),
    )?.[0];
  const mayMount = createMountCheck(store, mounts, lease);
  const mayCreate = createVolumeCreationCheck({ store, mounts, remakes, replicaOn }, driver.name);
  async function mayRemove(volume: string): Promise<void> {
    const names = (await engine.containers({ volume })).map(({ name }) => name);
    if (names.length > 0) throw new CoveyError('conflict', `The volume is in use by ${names.join(', ')}.`);
  }
  return serveVolumeDriver(
    driver.name,
    createVolumeDriver({ store, log: logger, mayMount, mayCreate, mayRemove }),
    {
      directory: driver.pluginDir,
    },
  );
}

/**
 * Returns the driver's check for a mount. It rejects the volumes that the mount guard rejects, and
 * a provisional volume unless the step that created it has allowed the mount. While the lease has
 * paused the app, the mount waits. If that takes too long, the lease starts the container later.
 */
export function createMountCheck(
  store: Pick<VolumeStore, 'provisional'>,
  mounts: Pick<MountGuard, 'refusal' | 'allows' | 'ownerHere'>,
  lease: MountLease,
) {
  return async (volume: string): Promise<void> => {
    const app = mounts.ownerHere(volume)?.name;
    if (app !== undefined) {
      await pollUntil(() => !lease.isPaused(app), LEASE_WAIT, new AbortController().signal);
      if (lease.forbids(app)) lease.requestRestart(app);
    }
    const reason = mounts.refusal(volume);
    // The app's master is another node, or the volume is being moved.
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
 * Returns the driver's check for creating a volume. It refuses to recreate a missing volume that
 * the records list for an app, because the app would start with empty data and no deploy would
 * notice. A volume that has neither a snapshot nor a replica never existed, so it may be created.
 */
export function createVolumeCreationCheck(
  { store, mounts, remakes, replicaOn }: CreateCheckDeps,
  driver: string,
) {
  return async (volume: string): Promise<void> => {
    const app = mounts.ownerHere(volume);
    const emptyHint =
      'To start without the data instead, ' +
      `run \`docker volume create --driver ${shellQuote(driver)} --opt empty=true ${volume}\`.`;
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
    const latestSnapshot = (name: string) =>
      lastVolumeStateOf(snapshots.filter((each) => each.volume === name && each.subvolume.readonly))?.name;
    const replica = replicaOn(volume);
    if (latestSnapshot(volume) === undefined && replica === undefined) return;
    const existing = await store.list();
    const lost = app.volumes
      .filter((each) => !existing.includes(each))
      .flatMap((each) => latestSnapshot(each) ?? []);
    const restoreHint =
      latestSnapshot(volume) === undefined
        ? `Fail over to ${replica}, which has a replica. See docs/guides/recovery.md, "When a volume is lost".`
        : 'To restore it and start the app, ' +
          `run \`covey snapshot restore ${app.name} ${lost.map((name) => `--snapshot ${name}`).join(' ')}\`.`;
    throw new CoveyError('refused', `Volume ${volume} of ${app.name} is missing from this node.`, {
      hint: `${restoreHint} ${emptyHint}`,
    });
  };
}
