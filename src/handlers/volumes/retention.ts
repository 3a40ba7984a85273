import { additionalNodes } from '../../app/definition/balanced.ts';
import { perNodeBtrfsVolumes, retentionOn, snapshottedVolumes } from '../../app/definition/schedules.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import { loadRollbackSnapshots } from '../../cluster/releases.ts';
import type { ClusterView } from '../../cluster/view.ts';
import type { Kv } from '../../consul/kv.ts';
import type { Retention } from '../../generated/covey/v1/Retention.ts';
import { parseRetention } from '../../lib/durations.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import type { Purger } from '../../volumes/purge.ts';
import { setRecordIn, setRetentionOn } from './sets/members.ts';

/**
 * Returns what a purge would remove now on each node that has snapshots of the apps, sorted by app,
 * volume and node. The rows of an unreachable node have the error in `held`, and do not affect the
 * other nodes.
 * @param app the name of one app, or empty for all
 */
export async function queryRetention(
  { peer, timeouts }: Pick<ClusterContext, 'peer' | 'timeouts'>,
  records: readonly ExistingRecord[],
  app: string,
  signal: AbortSignal,
): Promise<Retention[]> {
  const names = new Set(
    records.flatMap(({ record }) => [
      record.master,
      ...(record.slave === null ? [] : [record.slave]),
      ...(perNodeBtrfsVolumes(record).length > 0 ? additionalNodes(record) : []),
    ]),
  );
  const replies = await Promise.all(
    [...names].map(async (node) => {
      try {
        const timeoutSignal = AbortSignal.any([signal, AbortSignal.timeout(timeouts.examine)]);
        return (await peer(node).Retention({ app }, { signal: timeoutSignal })).retention;
      } catch (thrown) {
        const held = `the node could not be queried: ${asCoveyError(thrown).message}`;
        return records.flatMap(({ name, record }) =>
          purgedVolumes(node, name, record).map(({ volume, pattern }) => ({
            app: name,
            volume,
            node,
            pattern,
            held,
          })),
        );
      }
    }),
  );
  const key = ({ app: appName, volume, node }: Retention) => JSON.stringify([appName, volume, node]);
  return replies.flat().sort((a, b) => (key(a) < key(b) ? -1 : 1));
}

/** Returns what a purge would remove on this node, according to its cached records. */
export function retentionHandler({
  node,
  view,
  purger,
  kv,
}: {
  node: string;
  view: () => ClusterView | undefined;
  purger: Pick<Purger, 'plan'>;
  kv: Pick<Kv, 'get'>;
}): RpcHandlers['Peer']['Retention'] {
  return async ({ app: requested }, { signal }) => {
    const apps = (view()?.apps ?? []).filter(({ name }) => requested === '' || name === requested);
    const purged = apps.flatMap((app) => ('record' in app ? purgedVolumes(node, app.name, app.record) : []));
    // The releases are read once per app, because many apps have several volumes.
    const names = [...new Set(purged.map(({ app }) => app))];
    const releaseSnapshots = new Map(
      await Promise.all(
        names.map(async (app) => [app, await loadRollbackSnapshots(kv, app, signal)] as const),
      ),
    );
    const retention = purged.map(async ({ app, volume, pattern, partner }): Promise<Retention> => {
      const releases = releaseSnapshots.get(app) ?? null;
      const record = setRecordIn(view(), app);
      const sets = record && setRetentionOn(node, record, volume);
      const plan = await purger.plan({ volume, ages: parseRetention(pattern), partner, releases, ...sets });
      return { app, volume, node, pattern, ...plan, held: plan.held ?? '' };
    });
    return { retention: await Promise.all(retention) };
  };
}

/** Returns the volumes of an app whose snapshots a node purges. */
function purgedVolumes(node: string, app: string, record: ExistingRecord['record']) {
  return snapshottedVolumes(record).flatMap((volume) => {
    const retention = retentionOn(node, record, volume);
    return retention === null ? [] : [{ app, volume, ...retention }];
  });
}
