// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

/**
 * A snapshot on a node.
 */
export interface HeldSnapshot {
  /**
   * Node that stores the snapshot.
   */
  'node'?: (string);
  /**
   * Full name of the snapshot's volume.
   */
  'volume'?: (string);
  /**
   * Name of the snapshot, for example "foobarmasterddb14_data@2026-03-01T10:00:03.214159".
   */
  'name'?: (string);
  /**
   * Creation time in Unix milliseconds. 0 if the name contains no valid date.
   */
  'at'?: (number | string | Long);
  /**
   * "plain" for a regular snapshot, "sent" for a Buttervolume marker, "aside" for a safety
   * snapshot, "undated" if the name contains no valid date, or "unfinished" for a partially
   * received snapshot, which is unusable.
   */
  'kind'?: (string);
  /**
   * For the kind "sent", the destination host. For "aside", the reason for the safety snapshot:
   * "before-restore", "before-migrate", "diverged", "removed" or "undone".
   */
  'mark'?: (string);
  /**
   * True for the newest regular snapshot of the volume on this node, which a restore uses by
   * default.
   */
  'newest'?: (boolean);
}

/**
 * A snapshot on a node.
 */
export interface HeldSnapshot__Output {
  /**
   * Node that stores the snapshot.
   */
  'node': (string);
  /**
   * Full name of the snapshot's volume.
   */
  'volume': (string);
  /**
   * Name of the snapshot, for example "foobarmasterddb14_data@2026-03-01T10:00:03.214159".
   */
  'name': (string);
  /**
   * Creation time in Unix milliseconds. 0 if the name contains no valid date.
   */
  'at': (number);
  /**
   * "plain" for a regular snapshot, "sent" for a Buttervolume marker, "aside" for a safety
   * snapshot, "undated" if the name contains no valid date, or "unfinished" for a partially
   * received snapshot, which is unusable.
   */
  'kind': (string);
  /**
   * For the kind "sent", the destination host. For "aside", the reason for the safety snapshot:
   * "before-restore", "before-migrate", "diverged", "removed" or "undone".
   */
  'mark': (string);
  /**
   * True for the newest regular snapshot of the volume on this node, which a restore uses by
   * default.
   */
  'newest': (boolean);
}
