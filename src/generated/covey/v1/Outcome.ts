// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

/**
 * The result of a successful operation.
 */
export interface Outcome {
  /**
   * Name of the app.
   */
  'app'?: (string);
  /**
   * Deploy ID of the app's current release, which the operation may not have changed. Empty if the
   * record has none.
   */
  'deployId'?: (string);
  /**
   * Generation of the app's record (Consul's ModifyIndex) that the nodes now serve.
   */
  'generation'?: (number | string | Long);
  /**
   * Duration of the operation, in milliseconds.
   */
  'elapsedMs'?: (number | string | Long);
  /**
   * Live nodes that did not acknowledge the generation in time.
   */
  'silentNodes'?: (string)[];
  /**
   * For a snapshot, a restore or a migration, the snapshots that the operation created of the
   * volumes' existing data.
   */
  'snapshots'?: (string)[];
  /**
   * Total bytes of volume data that the operation transferred between nodes.
   */
  'sentBytes'?: (number | string | Long);
  /**
   * The app's former slave, if the operation left the app without one. The app's volumes are then
   * no longer replicated.
   */
  'formerSlave'?: (string);
}

/**
 * The result of a successful operation.
 */
export interface Outcome__Output {
  /**
   * Name of the app.
   */
  'app': (string);
  /**
   * Deploy ID of the app's current release, which the operation may not have changed. Empty if the
   * record has none.
   */
  'deployId': (string);
  /**
   * Generation of the app's record (Consul's ModifyIndex) that the nodes now serve.
   */
  'generation': (number);
  /**
   * Duration of the operation, in milliseconds.
   */
  'elapsedMs': (number);
  /**
   * Live nodes that did not acknowledge the generation in time.
   */
  'silentNodes': (string)[];
  /**
   * For a snapshot, a restore or a migration, the snapshots that the operation created of the
   * volumes' existing data.
   */
  'snapshots': (string)[];
  /**
   * Total bytes of volume data that the operation transferred between nodes.
   */
  'sentBytes': (number);
  /**
   * The app's former slave, if the operation left the app without one. The app's volumes are then
   * no longer replicated.
   */
  'formerSlave': (string);
}
