import { projectOf } from '../../app/identity.ts';
import { lockKey } from '../../app/keys.ts';
import { type ClusterView, recordedAppsIn } from '../../cluster/view.ts';
import type { Locks } from '../../consul/lock.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { canonicalContainerName, normalizeContainerNames } from '../../engine/actions/container-names.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import type { Watched } from '../../lib/watched.ts';

/**
 * Renames containers to the names that the routes use, until the signal aborts. A container from a
 * start-first deploy keeps its Compose number, so if a user recreates it with Compose, it gets a
 * name with that number.
 */
export async function reconcileContainerNames(
  deps: {
    node: string;
    engine: Pick<Engine, 'containers' | 'renameContainer'>;
    locks: Pick<Locks, 'holder'>;
    view(): ClusterView | undefined;
    /** All containers on the machine. */
    containers: Pick<Watched<readonly Container[]>, 'changes'>;
    logger: Logger;
  },
  signal: AbortSignal,
): Promise<void> {
  const { node, engine, locks, view, logger } = deps;

  async function renameContainers(app: string, project: string): Promise<void> {
    try {
      // A running operation renames the containers itself.
      if ((await locks.holder(lockKey(app), signal)) === undefined)
        await normalizeContainerNames(engine, project, signal);
    } catch (thrown) {
      // The next container change or the next operation retries.
      if (!signal.aborted)
        logger.warn(
          { app },
          `Cannot rename a container to the name that the routes use: ${asCoveyError(thrown).message}`,
        );
    }
  }

  for await (const containers of deps.containers.changes(signal)) {
    for (const { name: app, record } of recordedAppsIn(view() ?? { apps: [] })) {
      if (record.master !== node) continue;
      const project = projectOf(app);
      const routedNames = Object.values(record.ct);
      const own = containers.filter((each) => each.project === project);
      const names = own.map(({ name }) => name);
      const needsRename = own.some((each) => {
        const name = canonicalContainerName(each);
        return routedNames.includes(name) && !names.includes(name);
      });
      if (needsRename && !signal.aborted) await renameContainers(app, project);
    }
  }
}
