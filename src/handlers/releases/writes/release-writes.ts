import type { NamedRecord } from '../../../app/record.ts';
import { writesIntoRelease } from '../../../cluster/release-writes.ts';
import { statusProblem } from '../../../cluster/status-reasons.ts';
import { recordedAppsIn } from '../../../cluster/view.ts';
import { prepareMountedFiles } from '../../../docker/data-file-links.ts';
import type { NodeStatus } from '../../../generated/covey/v1/NodeStatus.ts';
import type { Problem } from '../../../lib/problem.ts';
import { poll } from '../../../lib/retry.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import type { Core, Feature, ProblemSource } from '../../feature.ts';
import { createReplacedFileCopier } from './replaced-file-copier.ts';
import { listSavedFiles } from './saved-files.ts';
import { listUnconvertedWrites } from './unconverted-writes.ts';

const POLL_INTERVAL_MS = 5_000;
/** A search reads every directory that the apps mount. */
const SEARCH_INTERVAL_MS = 15_000;

/** Reports the apps that can still write into their releases, and the files that were saved from removed ones. */
export const releaseWriteProblems: ProblemSource = ({ apps, nodes }) =>
  [apps.flatMap(unconvertedNotices), nodes.flatMap(savedFileNotices)].filter((group) => group.length > 0);

/** Maintains the data files of releases, and lists the files that were saved from them. */
export function createReleaseWrites({ cluster, docker, gossip, store, watched }: Core): Feature {
  const { node, deployRoot, logger } = cluster;
  const copier = createReplacedFileCopier({
    node,
    deployRoot,
    view: watched.view.get,
    logger,
    engine: docker,
    store,
  });
  const onError = ({ message }: Error) => logger.warn(`Cannot check the release directories: ${message}`);
  const publishSaved = async () => gossip.publish('saved', await listSavedFiles(deployRoot));
  async function publishWrites(signal: AbortSignal): Promise<void> {
    const view = watched.view.get();
    if (view === undefined) return;
    const apps = recordedAppsIn(view).filter(({ record }) => record.master === node);
    gossip.publish('writes', await listUnconvertedWrites(cluster, apps, signal));
  }
  return {
    tasks: {
      'release writes': (signal) =>
        poll(() => publishWrites(signal), { intervalMs: SEARCH_INTERVAL_MS, onError }, signal),
      'saved files': (signal) => poll(publishSaved, { intervalMs: POLL_INTERVAL_MS, onError }, signal),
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

function unconvertedNotices({ name: app, record }: NamedRecord): Problem[] {
  if (!writesIntoRelease(record) || record.owner) return [];
  return [
    statusProblem('release-writes', {
      app,
      node: record.master,
      message: `${app} has not been deployed since the upgrade to 0.6.0. Files that it writes next to its code are not replicated or backed up.`,
      fix: `After all nodes are upgraded, deploy it once with \`covey up\` or \`covey app update ${app}\`.`,
    }),
  ];
}

function savedFileNotices({ name: node, reachable, saved = [] }: NodeStatus): Problem[] {
  return (reachable ? saved : []).map(({ app, directories = [], count = 0 }) => {
    const others = count > directories.length ? ` and ${count - directories.length} more directories` : '';
    return statusProblem('written-files', {
      app,
      node,
      message: `${node} has files that ${app} wrote into earlier releases, in ${directories.join(', ')}${others}. They may be the only copy.`,
      fix: `Copy the files that you need. Then run \`rm -r ${directories.map(shellQuote).join(' ')}\` on ${node}.`,
    });
  });
}
