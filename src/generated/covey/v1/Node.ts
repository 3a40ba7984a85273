// Original file: proto/covey/v1/cluster.proto

import type { NodeLoad as _covey_v1_NodeLoad, NodeLoad__Output as _covey_v1_NodeLoad__Output } from '../../covey/v1/NodeLoad.ts';

/**
 * A member of the cluster.
 */
export interface Node {
  /**
   * Name of the node in Consul.
   */
  'name'?: (string);
  /**
   * IP address at which the other nodes reach this node.
   */
  'address'?: (string);
  /**
   * The node's state in Consul: "alive", "failed" or "left".
   */
  'state'?: (string);
  /**
   * Last reported version of the node's peer. Empty if it has never reported one.
   */
  'version'?: (string);
  /**
   * Number of apps whose master is this node.
   */
  'masters'?: (number);
  /**
   * Number of apps whose slave is this node.
   */
  'slaves'?: (number);
  /**
   * True if the node's peer is unreachable.
   */
  'silent'?: (boolean);
  /**
   * The node's load. Not set until the node has reported it.
   */
  'load'?: (_covey_v1_NodeLoad | null);
  /**
   * Number of apps that have another master and, according to their records, run services on this
   * node.
   */
  'servicesOf'?: (number);
  /**
   * Abbreviated git commit of the node's peer. Empty if unknown, as for peers before 0.3.0.
   */
  'commit'?: (string);
}

/**
 * A member of the cluster.
 */
export interface Node__Output {
  /**
   * Name of the node in Consul.
   */
  'name': (string);
  /**
   * IP address at which the other nodes reach this node.
   */
  'address': (string);
  /**
   * The node's state in Consul: "alive", "failed" or "left".
   */
  'state': (string);
  /**
   * Last reported version of the node's peer. Empty if it has never reported one.
   */
  'version': (string);
  /**
   * Number of apps whose master is this node.
   */
  'masters': (number);
  /**
   * Number of apps whose slave is this node.
   */
  'slaves': (number);
  /**
   * True if the node's peer is unreachable.
   */
  'silent': (boolean);
  /**
   * The node's load. Not set until the node has reported it.
   */
  'load': (_covey_v1_NodeLoad__Output | null);
  /**
   * Number of apps that have another master and, according to their records, run services on this
   * node.
   */
  'servicesOf': (number);
  /**
   * Abbreviated git commit of the node's peer. Empty if unknown, as for peers before 0.3.0.
   */
  'commit': (string);
}
