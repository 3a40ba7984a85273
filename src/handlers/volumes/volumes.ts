import { replicateEvery } from '../../app/definition/schedules.ts';
import type { Existing } from '../../cluster/records.ts';
import { findApp, recordsOf } from '../../cluster/records.ts';
import type { NodeStatus } from '../../generated/covey/v1/NodeStatus.ts';
import type { Volume__Output as Row } from '../../generated/covey/v1/Volume.ts';
import type { VolumeStatus } from '../../generated/covey/v1/VolumeStatus.ts';
import { problemText } from '../../lib/problem.ts';
import type { Handlers } from '../../rpc/handler.ts';
import type { Deps } from '../deps.ts';
import { troubleFix } from './problems.ts';
import { retentionOfAll } from './retention.ts';

/**
 * The replicated volumes of one app or of all: their newest snapshots, how old their replicas are,
 * and, if asked for, what a purge would remove.
 */
export function volumes(deps: Deps): Handlers['Cluster']['Volumes'] {
  return async ({ app, retention }, { signal }) => {
    const records = recordsOf(deps.memory.view().apps);
    const asked = app === '' ? records.readable : [findApp(records, app)];
    return {
      volumes: volumeRows(asked, deps.memory.nodes(), Date.now()),
      retention: retention ? await retentionOfAll(deps, asked, app, signal) : [],
    };
  };
}

/** One row for each replicated volume, by what the nodes say. Times are unix ms. */
export function volumeRows(records: readonly Existing[], nodes: readonly NodeStatus[], now: number): Row[] {
  return records.flatMap((app) => app.record.volumes.map((volume) => rowOf(app, volume, nodes, now)));
}

function rowOf({ name, record }: Existing, volume: string, nodes: readonly NodeStatus[], now: number): Row {
  const { master, slave } = record;
  const on = (node: string | null) => held(nodes, node, volume);
  const away = !answers(nodes, master);
  const last = on(away ? slave : master);
  const sending = sendingOf(on(master), slave);
  // Whatever was sent, a slave that has lost it has no replica.
  const its = nodes.find((node) => node.name === slave && node.reachable)?.volumes;
  const isLost = its !== undefined && !on(slave)?.newest;
  const told = away ? last?.newestAt : sending?.replicatedAt;
  const replicatedAt = slave === null || isLost ? 0 : Number(told ?? 0);
  // Nothing is replicated while Docker mounts something else than the store's volume.
  const here = on(master);
  const blocker =
    here?.live === false && here.trouble ? problemText({ message: here.trouble, fix: troubleFix(here) }) : '';
  return {
    app: name,
    volume,
    master,
    slave: slave ?? '',
    lastSnapshot: last?.newest ?? '',
    lastSnapshotAt: Number(last?.newestAt ?? 0),
    lastReplicatedAt: replicatedAt,
    lagMs: replicatedAt === 0 ? -1 : Math.max(0, now - replicatedAt),
    intervalMs: blocker ? 0 : replicateEvery(record, volume),
    error: blocker || (sending?.replicationError ?? ''),
    diverged: nodes.flatMap(({ name: node = '' }) =>
      (on(node)?.diverged ?? []).map((snapshot) => ({ node, snapshot })),
    ),
  };
}

/** One that has not seen the newest record speaks of another slave. */
function sendingOf(here: VolumeStatus | undefined, slave: string | null): VolumeStatus | undefined {
  return here?.replicatedTo === slave ? here : undefined;
}

function held(nodes: readonly NodeStatus[], node: string | null, volume: string): VolumeStatus | undefined {
  return nodes.find(({ name }) => name === node)?.volumes?.find((each) => each.volume === volume);
}

function answers(nodes: readonly NodeStatus[], node: string): boolean {
  return nodes.some(({ name, reachable }) => name === node && reachable === true);
}
