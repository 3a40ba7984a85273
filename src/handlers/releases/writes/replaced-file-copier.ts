import { appModelOf } from '../../../app/model.ts';
import { deployDirectory } from '../../../app/record.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { type ClusterView, type RecordedApp, recordedAppsIn } from '../../../cluster/view.ts';
import { releaseDirsInUse } from '../../../docker/compose/kept-mounts.ts';
import type { Engine } from '../../../docker/engine.ts';
import {
  copyReplacedFile,
  findReplacedFiles,
  type ReplacedFile,
  restoreDataFileLink,
} from '../../../docker/replaced-files.ts';
import { stopInDependencyOrder } from '../../../engine/actions/stop-containers.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import { pathExists } from '../../../lib/files.ts';
import { createLogFilter } from '../../../lib/log-filter.ts';
import type { Logger } from '../../../lib/logger.ts';
import { createKeyedLock } from '../../../volumes/keyed-lock.ts';
import type { VolumeStore } from '../../../volumes/store.ts';
import type { Feature } from '../../feature.ts';

/** This leaves time for the grace periods of containers that are stopped. */
const DOCKER_TIMEOUT_MS = 10 * 60_000;

interface CopierDeps extends Pick<ClusterContext, 'node' | 'deployRoot'> {
  view: () => ClusterView | undefined;
  engine: Pick<Engine, 'containers' | 'stopContainer'>;
  store: Pick<VolumeStore, 'volumePath'>;
  logger: Pick<Logger, 'warn'>;
}

export interface ReplacedFileCopier {
  /** Copies the replaced data files of this master's apps into their volumes. */
  copyAll(): Promise<void>;
  /**
   * Brings the volumes up to date after a stop, and before a step snapshots or sends them. If the app is
   * stopped, this also restores the links, so that the app starts with any data that is restored next.
   */
  aroundStep: NonNullable<Feature['aroundStep']>;
}

/** Protects the data files that apps save by renaming a new file over covey's link. A release with `whole_mounts` has no link. */
export function createReplacedFileCopier(deps: CopierDeps): ReplacedFileCopier {
  const { node, deployRoot, view, engine, store, logger } = deps;
  const locked = createKeyedLock();
  const errors = createLogFilter();

  const masteredApps = () =>
    recordedAppsIn(view() ?? { apps: [] }).filter(
      ({ record }) =>
        record.master === node && appModelOf(record).inspectsData && !record.settings?.whole_mounts,
    );

  const releaseOf = ({ name, record }: RecordedApp) => deployDirectory(deployRoot, name, record);

  async function replacedFilesIn(release: string): Promise<ReplacedFile[]> {
    const find = (dir: string) => findReplacedFiles(dir, (volume) => store.volumePath(volume));
    return (await Promise.all((await releaseDirsInUse(release)).map(find))).flat();
  }

  async function copyFilesOf(app: RecordedApp): Promise<void> {
    for (const file of await replacedFilesIn(releaseOf(app))) {
      const fault = await copyReplacedFile(file).then(
        (isCopied) => (isCopied ? undefined : 'It is in use. A deploy of the app stores it.'),
        (thrown) => asCoveyError(thrown).message,
      );
      if (fault !== undefined && errors.isNew(fault, app.name))
        logger.warn({ app: app.name }, `Cannot copy ${file.path} into its volume: ${fault}`);
    }
  }

  async function prepareVolumes(dir: string, stopsApp: boolean): Promise<void> {
    const signal = AbortSignal.timeout(DOCKER_TIMEOUT_MS);
    for (const file of await replacedFilesIn(dir)) {
      if (!(await pathExists(store.volumePath(file.volume)))) continue;
      const running = (await engine.containers({ volume: file.volume, signal })).filter(
        ({ state }) => !['created', 'exited', 'dead'].includes(state),
      );
      if (stopsApp) await stopInDependencyOrder(engine, running, { signal });
      if (stopsApp || running.length === 0) await restoreDataFileLink(file);
      else await copyReplacedFile(file);
    }
  }

  return {
    async copyAll() {
      for (const app of masteredApps()) await locked(app.name, () => copyFilesOf(app));
    },
    async aroundStep({ app: name, action, undoes }, work) {
      if (action.kind === 'stop' && !undoes) {
        const result = await work();
        await locked(name, () => prepareVolumes(action.folder, false));
        return result;
      }
      if (action.kind !== 'snapshot' && action.kind !== 'keep' && action.kind !== 'send') return work();
      // This undo stops the app too, and then reverts the volumes.
      const stopsApp = undoes && action.kind === 'snapshot' && action.project !== undefined && !action.kept;
      // The volumes may belong to another app than the operation does, as in a copy for a preview.
      for (const app of masteredApps())
        if (app.record.volumes.some((volume) => action.volumes.includes(volume)))
          await locked(app.name, () => prepareVolumes(releaseOf(app), stopsApp));
      return work();
    },
  };
}
