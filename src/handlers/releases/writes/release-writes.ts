import { prepareMountedFiles } from '../../../docker/data-file-links.ts';
import { poll } from '../../../lib/retry.ts';
import type { Core, Feature } from '../../feature.ts';
import { releaseWriteProblems } from './problems.ts';
import { createReplacedFileCopier } from './replaced-file-copier.ts';
import { createWritesWatcher } from './watcher.ts';

const POLL_INTERVAL_MS = 5_000;

/** Reports the data that apps write into their release directories, and maintains their data files. */
export function createReleaseWrites({ cluster, docker, gossip, store, watched }: Core): Feature {
  const { node, deployRoot, logger } = cluster;
  const common = { node, deployRoot, view: watched.view.get, logger };
  const copier = createReplacedFileCopier({ ...common, engine: docker, store });
  const scan = createWritesWatcher({
    ...common,
    uncopiedFiles: copier.uncopiedFiles,
    publish: gossip.publish,
  });
  const onError = ({ message }: Error) => logger.warn(`Cannot check the release directories: ${message}`);
  return {
    tasks: {
      'release writes': (signal) =>
        poll(() => scan(signal), { intervalMs: POLL_INTERVAL_MS, onError }, signal),
      'replaced data files': (signal) =>
        poll(copier.copyAll, { intervalMs: POLL_INTERVAL_MS, onError }, signal),
    },
    aroundStep: copier.aroundStep,
    beforeStep: async (_app, action) => {
      if (action.kind === 'start' || action.kind === 'resume' || action.kind === 'prepare')
        await prepareMountedFiles(action.folder, (volume) => store.volumePath(volume));
    },
    problems: releaseWriteProblems,
  };
}
