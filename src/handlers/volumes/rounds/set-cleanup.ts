import { createNodeFilter } from '../../../cluster/app-queries.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import type { ClusterView } from '../../../cluster/view.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import { createKeyedLock } from '../../../volumes/keyed-lock.ts';
import { removeSupersededSets, type SupersededDeps } from '../../../volumes/superseded.ts';
import { failoverSetVolumesIn, groupIntervalMs } from '../sets/members.ts';

interface SetCleanupDeps extends SupersededDeps, Pick<ClusterContext, 'node' | 'logger'> {
  view: () => ClusterView | undefined;
}

const appsWithDataOn = createNodeFilter(
  ({ record }, node) => record.master === node || record.slave === node,
);

/** Returns the function that deletes the superseded sets of a volume's app on this node. It never throws. */
export function createSetCleanup(deps: SetCleanupDeps): (volume: string) => Promise<void> {
  const { node, view, logger } = deps;
  const locked = createKeyedLock();
  return async (volume) => {
    const found = appsWithDataOn(node, view()).find(({ record }) => record.volumes.includes(volume));
    const volumes = found ? failoverSetVolumesIn(view(), found.name) : [];
    if (found === undefined || volumes.length === 0) return;
    const { name: app, record } = found;
    const every = groupIntervalMs(record, volumes);
    await locked(app, () => removeSupersededSets(deps, { volumes, every })).catch((thrown: unknown) =>
      logger.warn(
        { app },
        `Cannot delete superseded snapshots before the next purge: ${asCoveyError(thrown).message}`,
      ),
    );
  };
}
