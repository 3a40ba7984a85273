import { protectionGoalOf } from '../../../app/protection-goal.ts';
import type { NamedRecord } from '../../../app/record.ts';
import {
  adoptionFix,
  areWritesGuarded,
  reportedWritesOf,
  unprotectedWritesFix,
} from '../../../cluster/release-writes.ts';
import { statusProblem } from '../../../cluster/status-reasons.ts';
import { prepareMountedFiles } from '../../../docker/data-file-links.ts';
import type { NodeStatus } from '../../../generated/covey/v1/NodeStatus.ts';
import type { Problem } from '../../../lib/problem.ts';
import { poll } from '../../../lib/retry.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import type { Core, Feature, ProblemSource } from '../../feature.ts';
import { createReplacedFileCopier } from './replaced-file-copier.ts';
import { createWritesWatcher } from './watcher.ts';

const POLL_INTERVAL_MS = 5_000;

/** Reports the writes to running releases, and the files that were saved from removed ones. */
export const releaseWriteProblems: ProblemSource = ({ apps, nodes }) => [
  ...Map.groupBy(
    [...apps.flatMap((app) => writeProblems(app, nodes)), ...nodes.flatMap(savedFileNotices)],
    ({ reason }) => reason,
  ).values(),
];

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

function writeProblems(app: NamedRecord, nodes: readonly NodeStatus[]): Problem[] {
  const { name, record } = app;
  const writes = reportedWritesOf(nodes, app);
  if (writes.paths.length === 0) return [];
  const objects = { app: name, node: record.master };
  const found = `${name} has written to ${writes.paths.join(', ')} in its release directory on ${record.master}. That data is not replicated or backed up.`;
  if (!areWritesGuarded(record))
    return [
      statusProblem('release-writes', {
        ...objects,
        message: `${found} After a deploy, a move or a failover, the app runs without it.`,
        fix: adoptionFix(name, writes),
      }),
    ];
  const isAutomatic = protectionGoalOf(record).failover === 'automatic';
  return [
    statusProblem('unprotected-writes', {
      ...objects,
      message: `${found} ${isAutomatic ? 'The app does not fail over automatically, and a' : 'A'} deploy or a move needs a confirmation.`,
      fix: unprotectedWritesFix(name, writes),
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
