import { HOUR_MS, MINUTE_MS } from '../../../lib/durations.ts';
import { isReplicationSnapshot } from '../../../volumes/sets.ts';
import { parseSnapshotName } from '../../../volumes/snapshot-name.ts';

/** A record is dated before the build, so a deploy can finish this long after its date. */
const LONGEST_DEPLOY_MS = HOUR_MS;

/** How long an operation may pause replication after its snapshot, to wait for healthy containers. */
const LONGEST_PAUSE_MS = 5 * MINUTE_MS;

/** The time to send the first set after a deploy, and the first set of all. */
const SEND_MS = { next: 15_000, first: 60_000 };

/**
 * Returns whether the sets of an app are behind only because an operation has paused their
 * replication, or because the first set after a deploy is on its way. Times are Unix milliseconds.
 * @param newest the name of the volume's newest snapshot on the master, or empty
 * @param replicatedAt 0 if there is no replica
 */
export function isCatchingUpAfterDeploy({
  newest,
  replicatedAt,
  deployedAt,
  now,
}: {
  newest: string;
  replicatedAt: number;
  deployedAt: number;
  now: number;
}): boolean {
  const isRecentDeploy = now - deployedAt < LONGEST_DEPLOY_MS;
  const snapshot = parseSnapshotName(newest);
  if (snapshot?.at == null) return isRecentDeploy;
  const createdAt = Math.floor(snapshot.at / 1000);
  if (createdAt < replicatedAt) return false;
  if (!isReplicationSnapshot(snapshot)) return now - (replicatedAt || createdAt) < LONGEST_PAUSE_MS;
  return isRecentDeploy && now - createdAt < (replicatedAt === 0 ? SEND_MS.first : SEND_MS.next);
}
