// Original file: proto/covey/v1/cluster.proto

import type { Member as _covey_v1_Member, Member__Output as _covey_v1_Member__Output } from '../../covey/v1/Member.ts';

/**
 * A container of an app and the node on which it runs.
 */
export interface AppContainer {
  /**
   * Name of the node.
   */
  'node'?: (string);
  /**
   * Name of the app.
   */
  'app'?: (string);
  /**
   * Name of the service in the compose file.
   */
  'service'?: (string);
  /**
   * Name of the container.
   */
  'name'?: (string);
  /**
   * Docker's state of the container, as in ContainerStatus.
   */
  'state'?: (string);
  /**
   * Result of the container's health check, as in ContainerStatus. Empty if it has none.
   */
  'health'?: (string);
  /**
   * Number of times that Docker has restarted the container because of its restart policy.
   */
  'restarts'?: (number);
  /**
   * For a quorum service, the member's role and lag.
   */
  'member'?: (_covey_v1_Member | null);
  /**
   * True if the container is a one-shot task that succeeded, as in ContainerStatus.
   */
  'completed'?: (boolean);
}

/**
 * A container of an app and the node on which it runs.
 */
export interface AppContainer__Output {
  /**
   * Name of the node.
   */
  'node': (string);
  /**
   * Name of the app.
   */
  'app': (string);
  /**
   * Name of the service in the compose file.
   */
  'service': (string);
  /**
   * Name of the container.
   */
  'name': (string);
  /**
   * Docker's state of the container, as in ContainerStatus.
   */
  'state': (string);
  /**
   * Result of the container's health check, as in ContainerStatus. Empty if it has none.
   */
  'health': (string);
  /**
   * Number of times that Docker has restarted the container because of its restart policy.
   */
  'restarts': (number);
  /**
   * For a quorum service, the member's role and lag.
   */
  'member': (_covey_v1_Member__Output | null);
  /**
   * True if the container is a one-shot task that succeeded, as in ContainerStatus.
   */
  'completed': (boolean);
}
