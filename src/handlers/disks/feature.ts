import { statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { isDedicatedNode } from '../../config/dedicated-node.ts';
import { defineChecks, okFinding } from '../../lib/check.ts';
import { MINUTE_MS } from '../../lib/durations.ts';
import { poll } from '../../lib/retry.ts';
import { logStateLoss, openStateFile } from '../../lib/state-file.ts';
import { readBtrfsAllocation, readBtrfsErrorCounts } from '../../volumes/filesystem-health.ts';
import { listHostDisks } from '../doctor/index.ts';
import type { Core, Feature } from '../feature.ts';
import { openDiskGrowth } from './growth.ts';
import { createMeasurement } from './measurement.ts';
import { openDiskSchedule } from './schedule.ts';
import type { NodeDiskState } from './state.ts';
import { checkStoreErrors, checkStoreMetadata } from './store-health.ts';
import { createDiskTasks } from './tasks.ts';
import { openUnusedImages, type UnusedImages } from './unused-images.ts';

export interface DisksFeature extends Feature {
  unusedImages: UnusedImages;
  diskState(): NodeDiskState;
}

/** An operation is assumed to continue for this long after a step on this node. */
const STEP_GAP_MS = 30_000;

const NOT_MEASURED = okFinding('the first measurement is still running');

/** Limits Docker's disk usage, scrubs and balances the volume store, and monitors the disks. */
export async function disksFeature({
  config,
  signal: stopping,
  consul: { kv },
  docker,
  store: { root },
  cluster: { logger },
}: Core): Promise<DisksFeature> {
  let runningSteps = 0;
  let busyUntil = 0;
  const isBusy = (): boolean => runningSteps > 0 || performance.now() < busyUntil;
  const images = await openUnusedImages({ stateDirectory: config.state, docker, kv, isBusy, logger });
  const growth = await openDiskGrowth(config.state, logger);
  const lastScrub = await openStateFile(join(config.state, 'scrub.json'), {
    schema: z.object({ damagedBlocks: z.number() }),
    empty: { damagedBlocks: 0 },
    loss: logStateLoss(logger, 'damage that the last scrub found may not be reported until the next one.'),
  });
  const tasks = isDedicatedNode()
    ? createDiskTasks({ config, root, docker, images, lastScrub, isBusy, logger })
    : [];
  const schedule = await openDiskSchedule(config.state, tasks, { logger });
  const allocation = createMeasurement(() => readBtrfsAllocation(root, stopping));
  const errors = createMeasurement(() => readBtrfsErrorCounts(root, stopping));

  async function recordUsage(): Promise<void> {
    const { bsize, blocks, bavail } = await statfs(root);
    const store = { directory: root, size: bsize * blocks, free: bsize * bavail };
    const others = await listHostDisks({ config });
    await growth.record([store, ...others], Date.now());
  }

  const everyMinute =
    (failure: string, work: (signal: AbortSignal) => Promise<void>) => (signal: AbortSignal) =>
      poll(
        () => work(signal),
        { intervalMs: MINUTE_MS, onError: ({ message }) => logger.warn(`${failure}: ${message}`) },
        signal,
      );

  return {
    unusedImages: images,
    diskState: () => ({
      allocation: allocation.latest(),
      errors: errors.latest(),
      ...lastScrub.value(),
      forecasts: growth.forecasts(),
      successes: schedule.successes(),
    }),
    async aroundStep(_step, work) {
      runningSteps += 1;
      try {
        return await work();
      } finally {
        runningSteps -= 1;
        busyUntil = performance.now() + STEP_GAP_MS;
      }
    },
    // These are not scheduler jobs, which wait for Consul. A full disk may be why Consul is down.
    tasks: {
      'disk maintenance': everyMinute('Cannot maintain the disks', schedule.runDue),
      'disk usage history': everyMinute('Cannot record the disk usage', recordUsage),
    },
    periodicChecks: defineChecks('Check that the volume store is mounted, and run `dmesg | grep -i btrfs`.', {
      'store errors': async () => {
        const counts = await errors.refresh();
        return counts ? checkStoreErrors(root, counts, lastScrub.value().damagedBlocks) : NOT_MEASURED;
      },
      'store metadata': async () => {
        const current = await allocation.refresh();
        return current ? checkStoreMetadata(current) : NOT_MEASURED;
      },
      'disk growth': async () => growth.check(),
      'disk maintenance': async () => schedule.check(),
    }),
  };
}
