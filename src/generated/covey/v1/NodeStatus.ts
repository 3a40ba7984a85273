// Original file: proto/covey/v1/cluster.proto

import type { ContainerStatus as _covey_v1_ContainerStatus, ContainerStatus__Output as _covey_v1_ContainerStatus__Output } from '../../covey/v1/ContainerStatus.ts';
import type { Quarantine as _covey_v1_Quarantine, Quarantine__Output as _covey_v1_Quarantine__Output } from '../../covey/v1/Quarantine.ts';
import type { VolumeStatus as _covey_v1_VolumeStatus, VolumeStatus__Output as _covey_v1_VolumeStatus__Output } from '../../covey/v1/VolumeStatus.ts';
import type { NodeLoad as _covey_v1_NodeLoad, NodeLoad__Output as _covey_v1_NodeLoad__Output } from '../../covey/v1/NodeLoad.ts';
import type { Reach as _covey_v1_Reach, Reach__Output as _covey_v1_Reach__Output } from '../../covey/v1/Reach.ts';
import type { LackingRelease as _covey_v1_LackingRelease, LackingRelease__Output as _covey_v1_LackingRelease__Output } from '../../covey/v1/LackingRelease.ts';
import type { Finding as _covey_v1_Finding, Finding__Output as _covey_v1_Finding__Output } from '../../covey/v1/Finding.ts';
import type { TenantDisk as _covey_v1_TenantDisk, TenantDisk__Output as _covey_v1_TenantDisk__Output } from '../../covey/v1/TenantDisk.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * The state that a node has reported, as last received by the responding peer.
 */
export interface NodeStatus {
  /**
   * Name of the node.
   */
  'name'?: (string);
  /**
   * True if the node's peer is reachable. If false, the other fields contain the node's last
   * report, or are empty if it has never reported.
   */
  'reachable'?: (boolean);
  /**
   * Consul index of the records that the node's proxies serve.
   */
  'generation'?: (number | string | Long);
  /**
   * Containers of the apps on this node.
   */
  'containers'?: (_covey_v1_ContainerStatus)[];
  /**
   * Parts of apps' configuration that this node has quarantined.
   */
  'quarantines'?: (_covey_v1_Quarantine)[];
  /**
   * Replicated volumes that exist on this node or have snapshots on it.
   */
  'volumes'?: (_covey_v1_VolumeStatus)[];
  /**
   * Version of the node's peer.
   */
  'version'?: (string);
  /**
   * The node's load. Not set until the node has reported it.
   */
  'load'?: (_covey_v1_NodeLoad | null);
  /**
   * Whether this node can reach each other node's peer, sorted by name. Nodes that it has not
   * contacted yet are omitted.
   */
  'reach'?: (_covey_v1_Reach)[];
  /**
   * Reason why the node is unreachable. Empty if it is reachable.
   */
  'error'?: (string);
  /**
   * Releases that this node needs as a slave but has not received yet. A failover of these apps
   * would need the git server or a registry.
   */
  'lacking'?: (_covey_v1_LackingRelease)[];
  /**
   * Problems found by the checks that the node runs once a minute, for example on its disks and its
   * certificate. Cluster.Doctor runs more checks.
   */
  'findings'?: (_covey_v1_Finding)[];
  /**
   * Disk usage of each tenant on this node.
   */
  'tenants'?: (_covey_v1_TenantDisk)[];
  /**
   * Abbreviated git commit of the node's peer. Empty if unknown, as for peers before 0.3.0.
   */
  'commit'?: (string);
}

/**
 * The state that a node has reported, as last received by the responding peer.
 */
export interface NodeStatus__Output {
  /**
   * Name of the node.
   */
  'name': (string);
  /**
   * True if the node's peer is reachable. If false, the other fields contain the node's last
   * report, or are empty if it has never reported.
   */
  'reachable': (boolean);
  /**
   * Consul index of the records that the node's proxies serve.
   */
  'generation': (number);
  /**
   * Containers of the apps on this node.
   */
  'containers': (_covey_v1_ContainerStatus__Output)[];
  /**
   * Parts of apps' configuration that this node has quarantined.
   */
  'quarantines': (_covey_v1_Quarantine__Output)[];
  /**
   * Replicated volumes that exist on this node or have snapshots on it.
   */
  'volumes': (_covey_v1_VolumeStatus__Output)[];
  /**
   * Version of the node's peer.
   */
  'version': (string);
  /**
   * The node's load. Not set until the node has reported it.
   */
  'load': (_covey_v1_NodeLoad__Output | null);
  /**
   * Whether this node can reach each other node's peer, sorted by name. Nodes that it has not
   * contacted yet are omitted.
   */
  'reach': (_covey_v1_Reach__Output)[];
  /**
   * Reason why the node is unreachable. Empty if it is reachable.
   */
  'error': (string);
  /**
   * Releases that this node needs as a slave but has not received yet. A failover of these apps
   * would need the git server or a registry.
   */
  'lacking': (_covey_v1_LackingRelease__Output)[];
  /**
   * Problems found by the checks that the node runs once a minute, for example on its disks and its
   * certificate. Cluster.Doctor runs more checks.
   */
  'findings': (_covey_v1_Finding__Output)[];
  /**
   * Disk usage of each tenant on this node.
   */
  'tenants': (_covey_v1_TenantDisk__Output)[];
  /**
   * Abbreviated git commit of the node's peer. Empty if unknown, as for peers before 0.3.0.
   */
  'commit': (string);
}
