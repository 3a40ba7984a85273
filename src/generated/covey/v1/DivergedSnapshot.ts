// Original file: proto/covey/v1/cluster.proto


/**
 * A safety snapshot of data that a former master had and the current master does not.
 */
export interface DivergedSnapshot {
  /**
   * Node that stores the snapshot.
   */
  'node'?: (string);
  /**
   * Name of the snapshot, as `covey snapshots` lists it.
   */
  'snapshot'?: (string);
}

/**
 * A safety snapshot of data that a former master had and the current master does not.
 */
export interface DivergedSnapshot__Output {
  /**
   * Node that stores the snapshot.
   */
  'node': (string);
  /**
   * Name of the snapshot, as `covey snapshots` lists it.
   */
  'snapshot': (string);
}
