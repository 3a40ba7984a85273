// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

/**
 * The state of a replicated volume on one node.
 */
export interface VolumeStatus {
  /**
   * Full name of the volume.
   */
  'volume'?: (string);
  /**
   * Name of the app. Empty if the volume belongs to no app and is listed only because of the
   * snapshots in `kept`.
   */
  'app'?: (string);
  /**
   * True if the volume itself exists on the node, and false if only its snapshots do.
   */
  'live'?: (boolean);
  /**
   * Number of snapshots, of all kinds.
   */
  'snapshots'?: (number);
  /**
   * Name of the newest regular snapshot. Empty if there is none.
   */
  'newest'?: (string);
  /**
   * Creation time of the newest regular snapshot, in Unix milliseconds. 0 if there is none.
   */
  'newestAt'?: (number | string | Long);
  /**
   * Safety snapshots that were created when this node, a former master, returned with data that the
   * new master does not have.
   */
  'diverged'?: (string)[];
  /**
   * On the master, the name of the slave. On other nodes, this field, `replicated_at`,
   * `interval_ms` and `replication_error` are empty.
   */
  'replicatedTo'?: (string);
  /**
   * Last time at which the slave was known to be up to date, in Unix milliseconds. 0 if never.
   */
  'replicatedAt'?: (number | string | Long);
  /**
   * Replication interval in milliseconds. 0 if the volume is not replicated.
   */
  'intervalMs'?: (number | string | Long);
  /**
   * Reason why the last replication failed. Empty if it succeeded.
   */
  'replicationError'?: (string);
  /**
   * Evidence that the node's clock is wrong, which suspends the purging of this volume's snapshots.
   * Empty if there is none.
   */
  'clockDoubt'?: (string);
  /**
   * Paths of the first few BTRFS subvolumes that are nested in the volume. Snapshots contain
   * directories in their place.
   */
  'subvolumes'?: (string)[];
  /**
   * Why the volume cannot be replaced or replicated. Empty if it can.
   */
  'trouble'?: (string);
  /**
   * Safety snapshots that were created when Docker removed the volume ("removed"), or when an
   * operation that had used the volume was undone ("undone"), oldest first. Snapshots that the
   * volume was later restored from are omitted.
   */
  'kept'?: (string)[];
  /**
   * The cause of `trouble`: "volume-blocked" or "volume-not-on-btrfs". Empty if the node runs an
   * older version.
   */
  'troubleReason'?: (string);
}

/**
 * The state of a replicated volume on one node.
 */
export interface VolumeStatus__Output {
  /**
   * Full name of the volume.
   */
  'volume': (string);
  /**
   * Name of the app. Empty if the volume belongs to no app and is listed only because of the
   * snapshots in `kept`.
   */
  'app': (string);
  /**
   * True if the volume itself exists on the node, and false if only its snapshots do.
   */
  'live': (boolean);
  /**
   * Number of snapshots, of all kinds.
   */
  'snapshots': (number);
  /**
   * Name of the newest regular snapshot. Empty if there is none.
   */
  'newest': (string);
  /**
   * Creation time of the newest regular snapshot, in Unix milliseconds. 0 if there is none.
   */
  'newestAt': (number);
  /**
   * Safety snapshots that were created when this node, a former master, returned with data that the
   * new master does not have.
   */
  'diverged': (string)[];
  /**
   * On the master, the name of the slave. On other nodes, this field, `replicated_at`,
   * `interval_ms` and `replication_error` are empty.
   */
  'replicatedTo': (string);
  /**
   * Last time at which the slave was known to be up to date, in Unix milliseconds. 0 if never.
   */
  'replicatedAt': (number);
  /**
   * Replication interval in milliseconds. 0 if the volume is not replicated.
   */
  'intervalMs': (number);
  /**
   * Reason why the last replication failed. Empty if it succeeded.
   */
  'replicationError': (string);
  /**
   * Evidence that the node's clock is wrong, which suspends the purging of this volume's snapshots.
   * Empty if there is none.
   */
  'clockDoubt': (string);
  /**
   * Paths of the first few BTRFS subvolumes that are nested in the volume. Snapshots contain
   * directories in their place.
   */
  'subvolumes': (string)[];
  /**
   * Why the volume cannot be replaced or replicated. Empty if it can.
   */
  'trouble': (string);
  /**
   * Safety snapshots that were created when Docker removed the volume ("removed"), or when an
   * operation that had used the volume was undone ("undone"), oldest first. Snapshots that the
   * volume was later restored from are omitted.
   */
  'kept': (string)[];
  /**
   * The cause of `trouble`: "volume-blocked" or "volume-not-on-btrfs". Empty if the node runs an
   * older version.
   */
  'troubleReason': (string);
}
