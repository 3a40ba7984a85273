import { furtherNodes } from '../../app/definition/balanced.ts';
import { retentionOn, snapshotted, volumesOfEach } from '../../app/definition/schedules.ts';
import type { Existing } from '../../cluster/records.ts';
import { namedByReleases } from '../../cluster/releases.ts';
import type { Kv } from '../../consul/kv.ts';
import type { Retention } from '../../generated/covey/v1/Retention.ts';
import { parseRetention } from '../../lib/durations.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Handlers } from '../../rpc/handler.ts';
import type { Deps } from '../deps.ts';
import type { NodeDeps } from '../nodes/node.ts';

/**
 * What a purge would remove now on the nodes that have snapshots of the apps, by app, volume and
 * node. A node that does not answer hinders no other.
 * @param app name of the only one, or empty
 */
export async function retentionOfAll(
  { peer, bounds }: Pick<Deps, 'peer' | 'bounds'>,
  records: readonly Existing[],
  app: string,
  signal: AbortSignal,
): Promise<Retention[]> {
  const names = new Set(
    records.flatMap(({ record }) => [
      record.master,
      ...(record.slave === null ? [] : [record.slave]),
      ...(volumesOfEach(record).length > 0 ? furtherNodes(record) : []),
    ]),
  );
  const answers = await Promise.all(
    [...names].map(async (node) => {
      try {
        const bounded = AbortSignal.any([signal, AbortSignal.timeout(bounds.examine)]);
        return (await peer(node).Retention({ app }, { signal: bounded })).retention;
      } catch (thrown) {
        const held = `the node could not be queried: ${asCoveyError(thrown).message}`;
        return records.flatMap(({ name, record }) =>
          retained(node, name, record).map(({ volume, pattern }) => ({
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
  const key = ({ app: of, volume, node }: Retention) => JSON.stringify([of, volume, node]);
  return answers.flat().sort((a, b) => (key(a) < key(b) ? -1 : 1));
}

/** Answers for this node, by the records as it knows them. */
export function retentionHere({
  node,
  view,
  purger,
  kv,
}: Pick<NodeDeps, 'node' | 'view' | 'purger'> & { kv: Pick<Kv, 'get'> }): Handlers['Peer']['Retention'] {
  return async ({ app: asked }, { signal }) => {
    const apps = (view()?.apps ?? []).filter(({ name }) => asked === '' || name === asked);
    const mine = apps.flatMap((app) => ('record' in app ? retained(node, app.name, app.record) : []));
    // Once for each app: many have several volumes.
    const names = [...new Set(mine.map(({ app }) => app))];
    const known = new Map(
      await Promise.all(names.map(async (app) => [app, await namedByReleases(kv, app, signal)] as const)),
    );
    const retention = mine.map(async ({ app, volume, pattern, partner }): Promise<Retention> => {
      const releases = known.get(app) ?? null;
      const plan = await purger.plan({ volume, ages: parseRetention(pattern), partner, releases });
      return { app, volume, node, pattern, ...plan, held: plan.held ?? '' };
    });
    return { retention: await Promise.all(retention) };
  };
}

/** The volumes of an app that a node purges. */
function retained(node: string, app: string, record: Existing['record']) {
  return snapshotted(record).flatMap((volume) => {
    const retention = retentionOn(node, record, volume);
    return retention === null ? [] : [{ app, volume, ...retention }];
  });
}
