import { openContainerFreezer } from '../../../docker/freezer.ts';
import type { Core } from '../../feature.ts';
import { createSnapshotSets, type SnapshotSets } from './snapshot-sets.ts';

/** Thaws the containers that a crash left frozen, and returns the snapshot sets of this node. */
export async function openNodeSnapshotSets({
  config,
  docker: engine,
  store,
  watched,
  cluster: { node, logger },
}: Pick<Core, 'config' | 'docker' | 'store' | 'watched' | 'cluster'>): Promise<SnapshotSets> {
  const freezer = await openContainerFreezer({ engine, stateDir: config.state, logger });
  return createSnapshotSets({ node, view: watched.view.get, store, engine, freezer, logger });
}
