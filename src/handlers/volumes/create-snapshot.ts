import type { EngineContext } from '../../engine/context.ts';
import { type MasterPlanInput, operateOnMaster } from '../../engine/operations/on-master.ts';
import { planSnapshot } from '../../engine/planner/snapshot.ts';
import { parseLifetime } from '../../lib/durations.ts';
import { CoveyError } from '../../lib/errors.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { parseSnapshotName } from '../../volumes/snapshot-name.ts';
import { titleLabelOf, titleOf } from '../../volumes/titled-snapshots.ts';
import { resolveAppVolumes } from './app-volumes.ts';
import { querySnapshotsOnNodes } from './snapshots.ts';

export function snapshotHandler(deps: EngineContext): RpcHandlers['Cluster']['Snapshot'] {
  return ({ app, volumes, stop, expires, title, lifetime, wait, planOnly }, call) => {
    const until = lifetime === '' ? 0 : Date.now() + parseLifetime(lifetime);
    const label = title || until ? titleLabelOf({ title, until }) : undefined;
    return operateOnMaster(deps, { app, kind: 'snapshot', wait, planOnly }, call, async (found) => {
      // No quota limits a tenant's snapshots.
      const { owner } = found.existing.record;
      if (label && owner)
        throw new CoveyError(
          'refused',
          `${app} belongs to a tenant, so its snapshots expire under its retention pattern.`,
          {
            hint: 'Omit `--name` and `--for`.',
          },
        );
      if (title) await assertTitleUnused(deps, found, title);
      const isManual = !expires && !owner && !label;
      return planSnapshot({
        ...found,
        volumes: resolveAppVolumes(found.existing, volumes),
        stop,
        isManual,
        label,
      });
    });
  };
}

async function assertTitleUnused(
  deps: EngineContext,
  { existing: { name, record }, project, signal }: MasterPlanInput,
  title: string,
): Promise<void> {
  const members = (await deps.members()).filter(({ state }) => state === 'alive');
  const { replies } = await querySnapshotsOnNodes(
    deps,
    members,
    { project, volumes: record.volumes },
    signal,
  );
  const all = replies.flatMap(({ snapshots }) => snapshots.flatMap((each) => parseSnapshotName(each) ?? []));
  if (!all.some((each) => titleOf(each)?.title === title)) return;
  throw new CoveyError('conflict', `${name} already has a snapshot named ${title}.`, {
    hint: `Choose another name, or run \`covey snapshot remove ${shellQuote(name)} ${shellQuote(title)}\`.`,
  });
}
