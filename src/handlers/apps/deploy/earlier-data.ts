import type { Problem } from '../../../lib/problem.ts';
import { createWarning } from '../../../lib/warnings.ts';
import { lastVolumeStateOf, parseSnapshotName } from '../../../volumes/snapshot-name.ts';
import { queryNodeSnapshots } from '../../releases/releases.ts';
import type { DeployDeps, PlacedDeploy } from './stages.ts';

/**
 * Warns if a new app with settings starts without the data that a destroyed app of its name has left
 * on another node. The planner warns about the snapshots on the master.
 */
export async function earlierDataElsewhereWarnings(
  deps: Pick<DeployDeps, 'peer' | 'timeouts'>,
  { operation, spec, old, record, live, survey }: PlacedDeploy,
): Promise<Problem[]> {
  const { master, volumes, settings } = record;
  if (old || !settings || spec.data.from !== 'volumes' || volumes.length === 0) return [];
  const { name } = spec.identity;
  const others = live.filter((node) => node !== master);
  const request = { project: '', volumes, images: [] };
  const replies = await queryNodeSnapshots(deps, others, request, operation.signal);
  const found = replies.flatMap(({ node, snapshots = [] }) =>
    snapshots.flatMap((each) => parseSnapshotName(each) ?? []).map((snapshot) => ({ ...snapshot, node })),
  );
  return volumes.flatMap((volume) => {
    const last = lastVolumeStateOf(found.filter((snapshot) => snapshot.volume === volume));
    if (last?.at == null || last.at / 1000 <= (survey.replicas[volume]?.at ?? 0)) return [];
    return createWarning('volume-starts-empty', {
      node: last.node,
      volume,
      subject: last.name,
      message: `${last.node} has the last state of an earlier volume ${volume}. The app starts without that data.`,
      fix: `To get it back, deploy with \`--master ${last.node}\`, then run \`covey restore ${name} --snapshot ${last.name}\`.`,
    });
  });
}
