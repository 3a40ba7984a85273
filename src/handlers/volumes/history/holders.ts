import { projectOf } from '../../../app/identity.ts';
import type { NamedRecord } from '../../../app/record.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import type { MasterSnapshots, SnapshotChoice } from '../../../engine/planner/snapshot-choice.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import { parseSnapshotName } from '../../../volumes/snapshot-name.ts';
import { querySnapshotsOnNodes } from '../snapshots.ts';

export type HolderLookupDeps = Pick<ClusterContext, 'peer' | 'timeouts' | 'members' | 'insecure'>;

/** The snapshots of an app on the nodes other than its master. */
interface SnapshotsElsewhere {
  /** The slave comes first, because it has a snapshot in common with the master. */
  replies: MasterSnapshots[];
  failures: { node: string; message: string }[];
}

/**
 * Lists an app's snapshots on the nodes other than its master. Per-node volumes are omitted, because
 * each node has different data under their names.
 * @param volumes the volumes to include besides those that start with the app's compose project
 */
export async function querySnapshotsElsewhere(
  deps: HolderLookupDeps,
  { name, record }: NamedRecord,
  volumes: readonly string[],
  signal: AbortSignal,
): Promise<SnapshotsElsewhere> {
  // Peers without certificates cannot transfer snapshots.
  if (deps.insecure) return { replies: [], failures: [] };
  const others = (await deps.members())
    .filter((member) => member.state !== 'left' && member.name !== record.master)
    .toSorted((a, b) => Number(b.name === record.slave) - Number(a.name === record.slave));
  const query = { project: projectOf(name), volumes: [...volumes], forOperation: true };
  const { replies, failures } = await querySnapshotsOnNodes(deps, others, query, signal);
  signal.throwIfAborted();
  const isShared = (snapshot: string) =>
    !record.balanced?.volumes?.includes(parseSnapshotName(snapshot)?.volume ?? '');
  return {
    replies: replies.map((reply) => ({ ...reply, snapshots: reply.snapshots.filter(isShared) })),
    failures,
  };
}

export const holderOf = (snapshot: string, { replies }: SnapshotsElsewhere): string | undefined =>
  replies.find(({ snapshots }) => snapshots.includes(snapshot))?.node;

/** Sets the holder of each chosen snapshot that the master lacks and another node has. */
export const withHolders = (
  choices: readonly SnapshotChoice[],
  onMaster: readonly string[],
  elsewhere: SnapshotsElsewhere,
): SnapshotChoice[] =>
  choices.map((choice) => {
    const { name } = choice.snapshot;
    return onMaster.includes(name) ? choice : { ...choice, holder: holderOf(name, elsewhere) };
  });

export function missingSnapshotHint(app: string, { failures }: SnapshotsElsewhere): string {
  const nodes = failures.map(({ node }) => node).toSorted();
  const unchecked = nodes.length === 0 ? '' : `These nodes could not be queried: ${nodes.join(', ')}. `;
  return `${unchecked}Run \`covey snapshot list ${shellQuote(app)}\` to list the snapshots on all nodes.`;
}
