import { openContainerFreezer } from '../../../docker/freezer.ts';
import type { Check } from '../../../lib/check.ts';
import type { Core } from '../../feature.ts';
import { createFreezeTimes } from './freeze-times.ts';
import { setRecordIn } from './members.ts';
import { createSnapshotSets, type SnapshotSets } from './snapshot-sets.ts';

/** Thaws the containers that a crash left frozen, and returns the snapshot sets of this node. */
export async function openNodeSnapshotSets({
  config,
  metrics,
  docker: engine,
  store,
  watched,
  guards,
  cluster: { node, logger },
}: Pick<Core, 'config' | 'metrics' | 'docker' | 'store' | 'watched' | 'guards' | 'cluster'>): Promise<
  SnapshotSets & { freezeCheck: Check }
> {
  const isFenced = (id: string) => guards.lease.watchdog.hasFrozen(id);
  const freezer = await openContainerFreezer({ engine, stateDir: config.state, isFenced, logger });
  const view = watched.view.get;
  const times = createFreezeTimes(metrics, (app) => setRecordIn(view(), app)?.master === node);
  const sets = createSnapshotSets({ node, view, store, engine, freezer, onFreeze: times.record, logger });
  return { ...sets, freezeCheck: times.check };
}
