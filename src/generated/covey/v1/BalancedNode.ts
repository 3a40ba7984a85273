// Original file: proto/covey/v1/cluster.proto

import type { Member as _covey_v1_Member, Member__Output as _covey_v1_Member__Output } from '../../covey/v1/Member.ts';

/**
 * One of the nodes that run an app's services with the label `covey.nodes`.
 */
export interface BalancedNode {
  /**
   * Name of the app.
   */
  'app'?: (string);
  /**
   * Name of the node.
   */
  'node'?: (string);
  /**
   * Names of the services that the label places on this node.
   */
  'services'?: (string)[];
  /**
   * "up" if the services are running and pass their health checks, if any. "starting" if one is not
   * healthy yet. "down" if one is stopped or unhealthy. "unknown" if the node's peer is
   * unreachable. "left" if the node has left the cluster, in which case the app's next deploy omits
   * it.
   */
  'state'?: (string);
  /**
   * One line for each service that is starting or down, with its state.
   */
  'faults'?: (string)[];
  /**
   * The healthy members of quorum services on this node.
   */
  'members'?: (_covey_v1_Member)[];
}

/**
 * One of the nodes that run an app's services with the label `covey.nodes`.
 */
export interface BalancedNode__Output {
  /**
   * Name of the app.
   */
  'app': (string);
  /**
   * Name of the node.
   */
  'node': (string);
  /**
   * Names of the services that the label places on this node.
   */
  'services': (string)[];
  /**
   * "up" if the services are running and pass their health checks, if any. "starting" if one is not
   * healthy yet. "down" if one is stopped or unhealthy. "unknown" if the node's peer is
   * unreachable. "left" if the node has left the cluster, in which case the app's next deploy omits
   * it.
   */
  'state': (string);
  /**
   * One line for each service that is starting or down, with its state.
   */
  'faults': (string)[];
  /**
   * The healthy members of quorum services on this node.
   */
  'members': (_covey_v1_Member__Output)[];
}
