import { bySnapshotDate } from '../snapshot-name.ts';
import type { VolumeSnapshot } from '../store.ts';
import { isSnapshotUnmodified } from '../unchanged.ts';

/**
 * A snapshot that two nodes may have in common: its name on the offering node, and its identity.
 */
export interface ParentCandidate {
  name: string;
  identity: string;
}

/**
 * Returns the UUID that identifies a snapshot's content on every node: its UUID on the node that
 * created it. `btrfs send` writes the received UUID if there is one, so the identity is preserved
 * from node to node. `btrfs receive` searches for it among both received UUIDs and UUIDs.
 */
export function snapshotIdentityOf({ subvolume }: Pick<VolumeSnapshot, 'subvolume'>): string {
  return subvolume.receivedUuid ?? subvolume.uuid;
}

/**
 * Returns the possible parents for an incremental transfer of `snapshot`, or of the live volume if
 * `snapshot` is omitted. The best come first: plain snapshots and sent markers, the closest earlier
 * one first, because the least has changed since it. Later ones follow, the closest first. Then come
 * safety snapshots, because they diverged from the history of `snapshot`. Parts of an initial copy
 * come last, because they contain the least data.
 */
export function listParentCandidates(all: VolumeSnapshot[], snapshot?: VolumeSnapshot): ParentCandidate[] {
  const identity = snapshot && snapshotIdentityOf(snapshot);
  const isLater = (one: VolumeSnapshot) =>
    snapshot !== undefined && rank(one) === 0 && bySnapshotDate(one, snapshot) > 0;
  const byDistance = (a: VolumeSnapshot, b: VolumeSnapshot) =>
    isLater(a) || isLater(b) ? bySnapshotDate(a, b) : bySnapshotDate(b, a);
  const usable = all
    .filter(
      (one) => one.subvolume.readonly && one.name !== snapshot?.name && snapshotIdentityOf(one) !== identity,
    )
    .sort((a, b) => rank(a) - rank(b) || byDistance(a, b));
  return usable
    .map((one) => ({ name: one.name, identity: snapshotIdentityOf(one) }))
    .slice(0, MAX_PARENT_CANDIDATES);
}

/**
 * Omits the read-only snapshots that were modified and no longer match their identity. Parts are
 * exempt, because their files are removed before they are sent.
 */
export function filterUnmodifiedSnapshots(all: readonly VolumeSnapshot[]): VolumeSnapshot[] {
  return all.filter(
    ({ kind, subvolume }) => !subvolume.readonly || kind === 'part' || isSnapshotUnmodified(subvolume),
  );
}

/**
 * Returns the complete, read-only snapshot in `local` that has this identity. Prefers a plain one.
 */
export function findSnapshotByIdentity(
  local: VolumeSnapshot[],
  identity: string,
): VolumeSnapshot | undefined {
  const matches = local.filter(
    ({ subvolume }) =>
      subvolume.readonly && (subvolume.receivedUuid === identity || subvolume.uuid === identity),
  );
  return matches.find(({ kind }) => kind === 'plain') ?? matches[0];
}

/** Yields the sender's candidates that also exist on this node, best first. */
export function* commonParents(
  local: VolumeSnapshot[],
  offered: ParentCandidate[],
): Generator<{ offered: ParentCandidate; mine: VolumeSnapshot }, undefined> {
  const identities = new Set(local.flatMap(({ subvolume }) => [subvolume.uuid, subvolume.receivedUuid]));
  for (const candidate of offered) {
    const mine = identities.has(candidate.identity) && findSnapshotByIdentity(local, candidate.identity);
    if (mine) yield { offered: candidate, mine };
  }
}

/** Enough for years of snapshots, and few enough to fit into one message. */
export const MAX_PARENT_CANDIDATES = 2_000;

function rank({ kind }: VolumeSnapshot): number {
  if (kind === 'part') return 2;
  return kind === 'plain' || kind === 'sent' ? 0 : 1;
}
