// Original file: proto/covey/v1/cluster.proto

import type { NodeStatus as _covey_v1_NodeStatus, NodeStatus__Output as _covey_v1_NodeStatus__Output } from '../../covey/v1/NodeStatus.ts';
import type { BalancedNode as _covey_v1_BalancedNode, BalancedNode__Output as _covey_v1_BalancedNode__Output } from '../../covey/v1/BalancedNode.ts';
import type { ProblemTime as _covey_v1_ProblemTime, ProblemTime__Output as _covey_v1_ProblemTime__Output } from '../../covey/v1/ProblemTime.ts';
import type { BackupProof as _covey_v1_BackupProof, BackupProof__Output as _covey_v1_BackupProof__Output } from '../../covey/v1/BackupProof.ts';
import type { Problem as _covey_v1_Problem, Problem__Output as _covey_v1_Problem__Output } from '../../covey/v1/Problem.ts';

export interface StatusReply {
  /**
   * The state of each node, sorted by name.
   */
  'nodes'?: (_covey_v1_NodeStatus)[];
  /**
   * Each entry of `details` with severity "error" as one line of text, in the same order. Empty if
   * the cluster is healthy.
   */
  'problems'?: (string)[];
  /**
   * Each entry of `details` with severity "notice" as one line of text, in the same order.
   */
  'notices'?: (string)[];
  /**
   * The nodes of all apps that run on several nodes, sorted by app, with each app's master first.
   */
  'balanced'?: (_covey_v1_BalancedNode)[];
  /**
   * Maps the name of each tenant's app to the tenant. Operators' apps are omitted.
   */
  'owners'?: ({[key: string]: string});
  /**
   * The current problems, followed by those that were resolved in the last hour, newest first.
   */
  'times'?: (_covey_v1_ProblemTime)[];
  /**
   * The `kind` of each entry of `problems`, in the same order.
   */
  'kinds'?: (string)[];
  /**
   * The results of test restores, sorted by app name. Empty for tenants.
   */
  'proofs'?: (_covey_v1_BackupProof)[];
  /**
   * All problems and notices. A tenant receives only those of their own apps. An older peer sends
   * only `problems` and `notices`.
   */
  'details'?: (_covey_v1_Problem)[];
}

export interface StatusReply__Output {
  /**
   * The state of each node, sorted by name.
   */
  'nodes': (_covey_v1_NodeStatus__Output)[];
  /**
   * Each entry of `details` with severity "error" as one line of text, in the same order. Empty if
   * the cluster is healthy.
   */
  'problems': (string)[];
  /**
   * Each entry of `details` with severity "notice" as one line of text, in the same order.
   */
  'notices': (string)[];
  /**
   * The nodes of all apps that run on several nodes, sorted by app, with each app's master first.
   */
  'balanced': (_covey_v1_BalancedNode__Output)[];
  /**
   * Maps the name of each tenant's app to the tenant. Operators' apps are omitted.
   */
  'owners': ({[key: string]: string});
  /**
   * The current problems, followed by those that were resolved in the last hour, newest first.
   */
  'times': (_covey_v1_ProblemTime__Output)[];
  /**
   * The `kind` of each entry of `problems`, in the same order.
   */
  'kinds': (string)[];
  /**
   * The results of test restores, sorted by app name. Empty for tenants.
   */
  'proofs': (_covey_v1_BackupProof__Output)[];
  /**
   * All problems and notices. A tenant receives only those of their own apps. An older peer sends
   * only `problems` and `notices`.
   */
  'details': (_covey_v1_Problem__Output)[];
}
