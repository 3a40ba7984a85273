import { snapshottedVolumes } from '../../app/definition/schedules.ts';
import { projectOf } from '../../app/identity.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { loadRecords } from '../../cluster/records.ts';
import type { Member } from '../../consul/members.ts';
import type { Engine } from '../../docker/engine.ts';
import { retainedImageName } from '../../docker/images/image-name.ts';
import type { MasterSnapshots } from '../../engine/planner/snapshot-choice.ts';
import type { HeldSnapshot } from '../../generated/covey/v1/HeldSnapshot.ts';
import type { NodeSnapshotsReply } from '../../generated/covey/v1/NodeSnapshotsReply.ts';
import { asCoveyError, CoveyError, nodeNotFoundError } from '../../lib/errors.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { isManualSnapshot, isReplicationSnapshot } from '../../volumes/sets.ts';
import {
  bySnapshotDate,
  newestSnapshotOf,
  parseSnapshotName,
  type SnapshotName,
} from '../../volumes/snapshot-name.ts';
import { estimateSnapshotSpace, SPACE_ESTIMATE_TIMEOUT_MS } from '../../volumes/snapshot-space.ts';
import type { VolumeStore } from '../../volumes/store.ts';
import { retainListedSnapshots } from '../../volumes/superseded.ts';
import { titleOf } from '../../volumes/titled-snapshots.ts';

interface SnapshotQuery {
  project: string;
  volumes: string[];
  withSpace?: boolean;
  forOperation?: boolean;
}

type QueriedSnapshots = MasterSnapshots & Pick<NodeSnapshotsReply, 'space'>;

/** Lists this node's snapshots of an app's volumes, and which of the requested images it has. */
export function nodeSnapshotsHandler({
  store,
  engine,
}: {
  store: Pick<VolumeStore, 'snapshots' | 'exists' | 'volumePath'>;
  engine: Pick<Engine, 'hasImage' | 'pulledAs'>;
}): RpcHandlers['Peer']['Snapshots'] {
  return async ({ project, volumes, images, origins, allVolumes, withSpace, forOperation }, { signal }) => {
    const listed = (await store.snapshots()).filter(
      ({ volume }) =>
        allVolumes || volumes.includes(volume) || (project !== '' && volume.startsWith(`${project}_`)),
    );
    const all = retainListedSnapshots(listed, forOperation ? 'all' : 'latest');
    const names = (readonly: boolean) =>
      all.filter(({ subvolume }) => subvolume.readonly === readonly).map(({ name }) => name);
    // The retained name is checked first, because the image may have another ID on this node.
    const hasImage = async (id: string) =>
      (await engine.hasImage(retainedImageName(project, id), { signal })) || engine.hasImage(id, { signal });
    const isPresent = await Promise.all(images.map(hasImage));
    const presentImages = images.filter((_, index) => isPresent[index]);
    const pulledAs = async (id: string) => {
      const name = retainedImageName(project, id);
      const reference = (await engine.hasImage(name, { signal })) ? name : id;
      return [id, await engine.pulledAs(reference, { signal })] as const;
    };
    const pulled = origins ? await Promise.all(presentImages.map(pulledAs)) : [];
    return {
      snapshots: names(true),
      unfinished: names(false),
      images: presentImages,
      ...(withSpace && { space: await estimateSnapshotSpace(store, all, signal) }),
      ...(origins && {
        pulled: Object.fromEntries(pulled.flatMap(([id, name]) => (name ? [[id, name]] : []))),
      }),
    };
  };
}

export function snapshotsHandler(deps: ClusterContext): RpcHandlers['Cluster']['Snapshots'] {
  return async ({ app, node, withSpace }, { signal }) => {
    const { readable, unreadable } = await loadRecords(deps.kv, signal);
    const record = readable.find(({ name }) => name === app)?.record;
    const hasRecord = record !== undefined || unreadable.some(({ name }) => name === app);
    const query = { project: projectOf(app), volumes: record ? snapshottedVolumes(record) : [], withSpace };
    const targets = membersToQuery(await deps.members(), node);
    const { replies, failures } = await querySnapshotsOnNodes(deps, targets, query, signal);
    const problems = failures.map((failure) => `${failure.node}: ${failure.message}`);
    const rows = replies
      .flatMap(snapshotRowsOf)
      .toSorted((a, b) => bySnapshotDate(a.parsed, b.parsed) || (a.node < b.node ? -1 : 1));
    if (!hasRecord && rows.length === 0 && problems.length === 0) {
      throw new CoveyError('not-found', `There is no app ${app}, and no snapshot of its volumes.`, {
        hint: 'Run `covey app list` to list the apps. For a destroyed app, use the full name that it had.',
      });
    }
    return {
      snapshots: rows.map(({ parsed: _, ...row }) => row),
      problems: problems.sort(),
      ...(withSpace && { space: replies.flatMap(spaceRowsOf) }),
    };
  };
}

function spaceRowsOf({ node, snapshots, space }: QueriedSnapshots) {
  const volumes = new Set(snapshots.flatMap((name) => parseSnapshotName(name)?.volume ?? []));
  return [...volumes].sort().map((volume) => ({ node, volume, bytes: space?.[volume] ?? -1 }));
}

/** Lists the snapshots on each of the members, and the reason for each one that cannot be queried. */
export async function querySnapshotsOnNodes(
  deps: Pick<ClusterContext, 'peer' | 'timeouts'>,
  members: readonly Member[],
  query: SnapshotQuery,
  signal: AbortSignal,
): Promise<{ replies: QueriedSnapshots[]; failures: { node: string; message: string }[] }> {
  const failures: { node: string; message: string }[] = [];
  const replies = await Promise.all(
    members.map(async (member) => {
      try {
        const { snapshots = [], unfinished = [], space } = await querySnapshots(deps, member, query, signal);
        return [{ node: member.name, snapshots, unfinished, ...(space && { space }) }];
      } catch (thrown) {
        failures.push({ node: member.name, message: asCoveyError(thrown).message });
        return [];
      }
    }),
  );
  return { replies: replies.flat(), failures };
}

/**
 * Returns the requested node, or all members that have not left if `node` is empty.
 * @throws CoveyError `not-found`
 */
function membersToQuery(members: Member[], node: string): Member[] {
  if (node === '') return members.filter(({ state }) => state !== 'left');
  const found = members.filter(({ name }) => name === node);
  if (found.length > 0) return found;
  throw nodeNotFoundError(node);
}

async function querySnapshots(
  { peer, timeouts }: Pick<ClusterContext, 'peer' | 'timeouts'>,
  { name, state }: Member,
  query: SnapshotQuery,
  signal: AbortSignal,
): Promise<NodeSnapshotsReply> {
  // A node that is not alive is not queried. Its state in Consul is reported instead.
  if (state !== 'alive')
    throw new CoveyError('unavailable', `The node is not alive: Consul reports it as "${state}".`);
  const deadline = timeouts.observe + (query.withSpace ? SPACE_ESTIMATE_TIMEOUT_MS : 0);
  return peer(name).Snapshots(query, {
    signal: AbortSignal.any([signal, AbortSignal.timeout(deadline)]),
    deadline,
  });
}

export type SnapshotRow = HeldSnapshot & { node: string; parsed: SnapshotName };

/**
 * Returns the rows for one node's snapshots, and marks the newest plain snapshot of each volume.
 */
export function snapshotRowsOf({ node, snapshots, unfinished }: MasterSnapshots): SnapshotRow[] {
  const complete = snapshots.flatMap((name) => parseSnapshotName(name) ?? []);
  const byVolume = Map.groupBy(complete, ({ volume }) => volume);
  const newest = new Set([...byVolume.values()].flatMap((names) => newestSnapshotOf(names)?.name ?? []));
  const row = (parsed: SnapshotName, kind: string) => ({
    node,
    volume: parsed.volume,
    name: parsed.name,
    at: Math.floor((parsed.at ?? 0) / 1000),
    kind,
    mark: parsed.mark ?? '',
    newest: newest.has(parsed.name),
    periodic: isReplicationSnapshot(parsed),
    ...((isManualSnapshot(parsed) || titleOf(parsed)) && { manual: true }),
    ...titleOf(parsed),
    parsed,
  });
  return [
    ...complete.map((parsed) => row(parsed, parsed.kind)),
    ...unfinished.flatMap((name) => parseSnapshotName(name) ?? []).map((parsed) => row(parsed, 'unfinished')),
  ];
}
