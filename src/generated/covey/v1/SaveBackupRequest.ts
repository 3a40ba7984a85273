// Original file: proto/covey/v1/peer.proto

import type { Long } from '@grpc/proto-loader';

export interface SaveBackupRequest {
  /**
   * Name of the app.
   */
  'app'?: (string);
  /**
   * Names of the snapshots to upload, one per volume. They must exist on this node.
   */
  'snapshots'?: (string)[];
  /**
   * Creation time of the snapshots, in Unix milliseconds.
   */
  'at'?: (number | string | Long);
  /**
   * The release's images that were pulled from a registry, as in `NodeSnapshotsReply.pulled`.
   */
  'pulled'?: ({[key: string]: string});
}

export interface SaveBackupRequest__Output {
  /**
   * Name of the app.
   */
  'app': (string);
  /**
   * Names of the snapshots to upload, one per volume. They must exist on this node.
   */
  'snapshots': (string)[];
  /**
   * Creation time of the snapshots, in Unix milliseconds.
   */
  'at': (number);
  /**
   * The release's images that were pulled from a registry, as in `NodeSnapshotsReply.pulled`.
   */
  'pulled': ({[key: string]: string});
}
