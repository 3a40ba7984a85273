// Original file: proto/covey/v1/cluster.proto

import type { Member as _covey_v1_Member, Member__Output as _covey_v1_Member__Output } from '../../covey/v1/Member.ts';

/**
 * The state of one container of an app.
 */
export interface ContainerStatus {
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
   * Docker's state of the container, such as "running", "exited" or "restarting".
   */
  'state'?: (string);
  /**
   * Result of the container's health check: "healthy", "unhealthy" or "starting". Empty if it has
   * no health check.
   */
  'health'?: (string);
  /**
   * Number of times that Docker has restarted the container because of its restart policy.
   */
  'restarts'?: (number);
  /**
   * True if the container has exited and is not a completed one-shot task: its exit status was not
   * 0, or its restart policy would always restart it.
   */
  'down'?: (boolean);
  /**
   * True if the container was started with `docker compose run`.
   */
  'oneOff'?: (boolean);
  /**
   * For a quorum service, the member's role and lag.
   */
  'member'?: (_covey_v1_Member | null);
  /**
   * For a container that is not healthy, the last line of its health check's output.
   */
  'complaint'?: (string);
  /**
   * True if the container exited with status 0 and Docker does not restart it, like a one-shot
   * migration. `health` is then meaningless. Peers before 0.3.0 leave this field false.
   */
  'completed'?: (boolean);
}

/**
 * The state of one container of an app.
 */
export interface ContainerStatus__Output {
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
   * Docker's state of the container, such as "running", "exited" or "restarting".
   */
  'state': (string);
  /**
   * Result of the container's health check: "healthy", "unhealthy" or "starting". Empty if it has
   * no health check.
   */
  'health': (string);
  /**
   * Number of times that Docker has restarted the container because of its restart policy.
   */
  'restarts': (number);
  /**
   * True if the container has exited and is not a completed one-shot task: its exit status was not
   * 0, or its restart policy would always restart it.
   */
  'down': (boolean);
  /**
   * True if the container was started with `docker compose run`.
   */
  'oneOff': (boolean);
  /**
   * For a quorum service, the member's role and lag.
   */
  'member': (_covey_v1_Member__Output | null);
  /**
   * For a container that is not healthy, the last line of its health check's output.
   */
  'complaint': (string);
  /**
   * True if the container exited with status 0 and Docker does not restart it, like a one-shot
   * migration. `health` is then meaningless. Peers before 0.3.0 leave this field false.
   */
  'completed': (boolean);
}
