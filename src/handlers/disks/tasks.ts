import { join } from 'node:path';
import type { Config } from '../../config/schema.ts';
import { readDockerDisk } from '../../docker/disk.ts';
import type { Engine } from '../../docker/engine.ts';
import { formatSize, GIB, parseSize } from '../../lib/bytes.ts';
import { DAY_MS, HOUR_MS } from '../../lib/durations.ts';
import type { Logger } from '../../lib/logger.ts';
import { logFailedWrite, type StateFile } from '../../lib/state-file.ts';
import { balanceStore, canBalanceDuringSend } from './balance.ts';
import type { DiskTask } from './schedule.ts';
import { advanceScrub } from './scrub.ts';
import { NODE_PEER_IMAGE, type UnusedImages } from './unused-images.ts';

const SCRUB_CONTAINER = 'covey-scrub';

/** Returns the maintenance tasks of a node, in the order in which they run. */
export function createDiskTasks(deps: {
  config: Pick<Config, 'disks' | 'state' | 'docker'>;
  root: string;
  docker: Engine;
  images: UnusedImages;
  lastScrub: StateFile<{ damagedBlocks: number }>;
  isBusy(): boolean;
  logger: Logger;
}): DiskTask[] {
  const { config, root, docker, images, lastScrub, isBusy, logger } = deps;
  const { buildCache, unusedImageAge, balanceInterval, scrubInterval, scrubRate } = config.disks;
  return [
    {
      name: 'images',
      intervalMs: () => (unusedImageAge === 0 ? 0 : HOUR_MS),
      run: (signal) => images.sweep(unusedImageAge, signal),
    },
    {
      name: 'build-cache',
      intervalMs: () => (buildCache === 'off' ? 0 : HOUR_MS),
      async run(signal) {
        const limit =
          buildCache === 'auto'
            ? Math.min(20 * GIB, Math.ceil((await readDockerDisk(docker, signal)).size / 10))
            : parseSize(buildCache);
        const freed = await docker.pruneBuildCache(limit, { signal });
        if (freed > 0) logger.info(`Removed ${formatSize(freed)} of Docker's build cache.`);
        return true;
      },
    },
    {
      name: 'balance',
      intervalMs: () => (canBalanceDuringSend() ? balanceInterval : 0),
      async run(signal) {
        const isScrubbing = (await docker.container(SCRUB_CONTAINER, { signal }))?.state === 'running';
        return !isScrubbing && balanceStore(root, isBusy, signal);
      },
    },
    {
      name: 'scrub',
      // Only another scrub can confirm a repair.
      intervalMs: () =>
        lastScrub.value().damagedBlocks > 0 ? Math.min(scrubInterval, DAY_MS) : scrubInterval,
      run: (signal) =>
        advanceScrub(
          {
            docker,
            socket: config.docker.socket,
            name: SCRUB_CONTAINER,
            image: NODE_PEER_IMAGE,
            root,
            progressDirectory: join(config.state, 'scrub'),
            bytesPerSecond: scrubRate,
            async onFinished({ damagedBlocks, wasLimited }) {
              logger.info(`The scrub of the volume store has finished. Damaged blocks: ${damagedBlocks}.`);
              if (!wasLimited)
                logger.warn('`disks.scrubRate` had no effect. It needs Linux 5.14 and a writable /sys.');
              await logFailedWrite(logger, lastScrub.set({ damagedBlocks }));
            },
          },
          signal,
        ),
    },
  ];
}
