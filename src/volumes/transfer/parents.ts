import { bySnapshotDate } from '../snapshot-name.ts';
import type { Snapshot } from '../store.ts';
import { isUntouched } from '../unchanged.ts';

/**
 * A snapshot that two nodes may have in common: its name on the offering node, and its identity.
 */
export interface Candidate {
  name: string;
  identity: string;
}

/**
 * Returns the UUID that identifies a snapshot's content on every node: its UUID on the node that
 * created it. `btrfs send` writes the received UUID if there is one, so the identity is preserved
 * from node to node. `btrfs receive` searches for it among both received UUIDs and UUIDs.
 */
export function identityOf({ subvolume }: Pick<Snapshot, 'subvolume'>): string {
  return subvolume.receivedUuid ?? subvolume.uuid;
}

/**
 * Returns the possible parents for an incremental transfer of `snapshot`, or of the live volume if
 * `snapshot` is omitted. The best come first: plain snapshots and sent markers, newest first,
 * because the least has changed since them. Safety snapshots follow, because they diverged from the
 * history of `snapshot`. Parts of an initial copy come last, because they contain the least data.
 */
export function candidates(all: Snapshot[], snapshot?: Snapshot): Candidate[] {
  const identity = snapshot && identityOf(snapshot);
  const usable = all
    .filter((one) => one.subvolume.readonly && one.name !== snapshot?.name && identityOf(one) !== identity)
    .sort((a, b) => rank(a) - rank(b) || bySnapshotDate(b, a));
  return usable.map((one) => ({ name: one.name, identity: identityOf(one) })).slice(0, MAX_CANDIDATES);
}

/**
 * Omits the read-only snapshots that were modified and no longer match their identity. Parts are
 * exempt, because their files are removed before they are sent.
 */
export async function untouched(
  all: readonly Snapshot[],
  signal: AbortSignal | undefined,
): Promise<Snapshot[]> {
  const found: Snapshot[] = [];
  for (const one of all) {
    const { kind, subvolume } = one;
    if (!subvolume.readonly || kind === 'part' || (await isUntouched(subvolume, { signal }))) found.push(one);
  }
  return found;
}

/**
 * Returns the complete, read-only snapshot in `local` that has this identity. Prefers a plain one.
 */
export function withIdentity(local: Snapshot[], identity: string): Snapshot | undefined {
  const matches = local.filter(
    ({ subvolume }) =>
      subvolume.readonly && (subvolume.receivedUuid === identity || subvolume.uuid === identity),
  );
  return matches.find(({ kind }) => kind === 'plain') ?? matches[0];
}

/** Returns the sender's best candidate that also exists on this node, or null. */
export function commonParent(
  local: Snapshot[],
  offered: Candidate[],
): { offered: Candidate; mine: Snapshot } | null {
  for (const candidate of offered) {
    const found = withIdentity(local, candidate.identity);
    if (found) return { offered: candidate, mine: found };
  }
  return null;
}

/** Enough for years of snapshots, and few enough to fit into one message. */
export const MAX_CANDIDATES = 2_000;

function rank({ kind }: Snapshot): number {
  if (kind === 'part') return 2;
  return kind === 'plain' || kind === 'sent' ? 0 : 1;
}
