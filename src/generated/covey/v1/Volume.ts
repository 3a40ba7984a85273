// Original file: proto/covey/v1/cluster.proto

import type { DivergedSnapshot as _covey_v1_DivergedSnapshot, DivergedSnapshot__Output as _covey_v1_DivergedSnapshot__Output } from '../../covey/v1/DivergedSnapshot.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * A replicated volume of an app.
 */
export interface Volume {
  /**
   * Name of the app.
   */
  'app'?: (string);
  /**
   * Full name of the volume, for example "foobarmasterddb14_data".
   */
  'volume'?: (string);
  /**
   * Node that runs the app.
   */
  'master'?: (string);
  /**
   * Node that stores the volume's replicas. Empty if there is none.
   */
  'slave'?: (string);
  /**
   * Name of the newest snapshot on the master, or on the slave if the master is unreachable.
   */
  'lastSnapshot'?: (string);
  /**
   * Creation time of `last_snapshot`, in Unix milliseconds. 0 if there is none.
   */
  'lastSnapshotAt'?: (number | string | Long);
  /**
   * Last time at which the slave was known to be up to date, in Unix milliseconds. If the master is
   * unreachable, this is the time of the slave's newest snapshot. 0 if there is none.
   */
  'lastReplicatedAt'?: (number | string | Long);
  /**
   * Replication lag: the age of `last_replicated_at`, in milliseconds. -1 if the app has no slave
   * or the volume has never been replicated.
   */
  'lagMs'?: (number | string | Long);
  /**
   * Replication interval in milliseconds. 0 if a label turns replication off or the app has no
   * slave.
   */
  'intervalMs'?: (number | string | Long);
  /**
   * Reason why the last replication failed. Empty if it succeeded.
   */
  'error'?: (string);
  /**
   * Snapshots on any node that contain data which a former master had and the current one does not.
   */
  'diverged'?: (_covey_v1_DivergedSnapshot)[];
}

/**
 * A replicated volume of an app.
 */
export interface Volume__Output {
  /**
   * Name of the app.
   */
  'app': (string);
  /**
   * Full name of the volume, for example "foobarmasterddb14_data".
   */
  'volume': (string);
  /**
   * Node that runs the app.
   */
  'master': (string);
  /**
   * Node that stores the volume's replicas. Empty if there is none.
   */
  'slave': (string);
  /**
   * Name of the newest snapshot on the master, or on the slave if the master is unreachable.
   */
  'lastSnapshot': (string);
  /**
   * Creation time of `last_snapshot`, in Unix milliseconds. 0 if there is none.
   */
  'lastSnapshotAt': (number);
  /**
   * Last time at which the slave was known to be up to date, in Unix milliseconds. If the master is
   * unreachable, this is the time of the slave's newest snapshot. 0 if there is none.
   */
  'lastReplicatedAt': (number);
  /**
   * Replication lag: the age of `last_replicated_at`, in milliseconds. -1 if the app has no slave
   * or the volume has never been replicated.
   */
  'lagMs': (number);
  /**
   * Replication interval in milliseconds. 0 if a label turns replication off or the app has no
   * slave.
   */
  'intervalMs': (number);
  /**
   * Reason why the last replication failed. Empty if it succeeded.
   */
  'error': (string);
  /**
   * Snapshots on any node that contain data which a former master had and the current one does not.
   */
  'diverged': (_covey_v1_DivergedSnapshot__Output)[];
}
