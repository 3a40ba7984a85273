import { release } from 'node:os';
import { join } from 'node:path';
import type { Config } from '../../config/schema.ts';
import { readDockerDisk } from '../../docker/disk.ts';
import type { Engine } from '../../docker/engine.ts';
import { formatSize, GIB, parseSize } from '../../lib/bytes.ts';
import { runCommand } from '../../lib/command.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../lib/durations.ts';
import type { Logger } from '../../lib/logger.ts';
import { logFailedWrite, type StateFile } from '../../lib/state-file.ts';
import {
  type BtrfsAllocation,
  readBtrfsAllocation,
  readBtrfsErrorCounts,
} from '../../volumes/filesystem-health.ts';
import type { DiskTask } from './schedule.ts';
import { advanceScrub } from './scrub.ts';
import { checkStoreMetadata } from './store-health.ts';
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

/** Each pass moves up to two chunks that are less full than this. The emptiest cost the least I/O. */
const PASS_USAGE_PERCENT = [0, 10, 25, 50, 75];

const PASS_TIMEOUT_MS = 30 * MINUTE_MS;

/** Before Linux 5.17, `btrfs send` fails during a balance, which would stop replication and moves. */
export function canBalanceDuringSend(kernel: string = release()): boolean {
  const [major = 0, minor = 0] = kernel.split('.').map((part) => Number.parseInt(part, 10));
  return major > 5 || (major === 5 && minor >= 17);
}

/** Returns true if unallocated space is scarce, and a balance can free at least two chunks. */
function needsBalance({ size, unallocated, unusedInDataChunks }: BtrfsAllocation): boolean {
  const chunkBytes = Math.min(GIB, size / 10);
  return unallocated < Math.min(size / 5, 10 * GIB) && unusedInDataChunks >= 2 * chunkBytes;
}

/**
 * Compacts data chunks if that is needed, so that metadata has space to grow. Returns false if it
 * stopped early because `isBusy` returned true.
 */
export async function balanceStore(
  root: string,
  isBusy: () => boolean,
  signal: AbortSignal,
): Promise<boolean> {
  for (const usage of PASS_USAGE_PERCENT) {
    const allocation = await readBtrfsAllocation(root, signal);
    if (!needsBalance(allocation)) break;
    if (isBusy()) return false;
    // Moving data on a faulty disk, or without space for metadata, can make the store read-only.
    // The checks report both conditions.
    if (Object.values(await readBtrfsErrorCounts(root, signal)).some((count) => count > 0)) break;
    if (usage > 0 && checkStoreMetadata(allocation).state === 'error') break;
    const filter = usage === 0 ? '-dusage=0' : `-dusage=${usage},limit=2`;
    await runCommand('btrfs', ['balance', 'start', filter, root], { signal, timeoutMs: PASS_TIMEOUT_MS });
  }
  return true;
}
