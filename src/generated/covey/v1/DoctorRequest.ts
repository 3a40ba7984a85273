// Original file: proto/covey/v1/cluster.proto


export interface DoctorRequest {
  /**
   * Node to check. Defaults to the responding node.
   */
  'node'?: (string);
  /**
   * If true, all nodes that have not left the cluster are checked, and `node` must be empty.
   */
  'all'?: (boolean);
}

export interface DoctorRequest__Output {
  /**
   * Node to check. Defaults to the responding node.
   */
  'node': (string);
  /**
   * If true, all nodes that have not left the cluster are checked, and `node` must be empty.
   */
  'all': (boolean);
}
