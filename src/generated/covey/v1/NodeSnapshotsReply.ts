// Original file: proto/covey/v1/peer.proto


export interface NodeSnapshotsReply {
  /**
   * Names of the complete snapshots.
   */
  'snapshots'?: (string)[];
  /**
   * Names of the partially received snapshots, which are still writable.
   */
  'unfinished'?: (string)[];
  /**
   * IDs of the requested images that exist on this node.
   */
  'images'?: (string)[];
  /**
   * Maps the ID of each image that was pulled from a registry to its name and digest, such as
   * "postgres@sha256:…".
   */
  'pulled'?: ({[key: string]: string});
}

export interface NodeSnapshotsReply__Output {
  /**
   * Names of the complete snapshots.
   */
  'snapshots': (string)[];
  /**
   * Names of the partially received snapshots, which are still writable.
   */
  'unfinished': (string)[];
  /**
   * IDs of the requested images that exist on this node.
   */
  'images': (string)[];
  /**
   * Maps the ID of each image that was pulled from a registry to its name and digest, such as
   * "postgres@sha256:…".
   */
  'pulled': ({[key: string]: string});
}
