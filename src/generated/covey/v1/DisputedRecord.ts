// Original file: proto/covey/v1/cluster.proto

import type { RecordSummary as _covey_v1_RecordSummary, RecordSummary__Output as _covey_v1_RecordSummary__Output } from '../../covey/v1/RecordSummary.ts';
import type { DisputedVolume as _covey_v1_DisputedVolume, DisputedVolume__Output as _covey_v1_DisputedVolume__Output } from '../../covey/v1/DisputedVolume.ts';

/**
 * A record conflict: the app's record in Consul differs from the last one known to the nodes.
 */
export interface DisputedRecord {
  /**
   * Name of the app.
   */
  'app'?: (string);
  /**
   * The last known record, which is in effect.
   */
  'known'?: (_covey_v1_RecordSummary | null);
  /**
   * The record in Consul. Not set if Consul has none.
   */
  'consul'?: (_covey_v1_RecordSummary | null);
  /**
   * If the record in Consul names a different master than the one that runs the app, the data that
   * this other node has of each volume. Only Cluster.Records sets this field.
   */
  'volumes'?: (_covey_v1_DisputedVolume)[];
  /**
   * Reason why `volumes` could not be determined. Empty if it could.
   */
  'volumesProblem'?: (string);
}

/**
 * A record conflict: the app's record in Consul differs from the last one known to the nodes.
 */
export interface DisputedRecord__Output {
  /**
   * Name of the app.
   */
  'app': (string);
  /**
   * The last known record, which is in effect.
   */
  'known': (_covey_v1_RecordSummary__Output | null);
  /**
   * The record in Consul. Not set if Consul has none.
   */
  'consul': (_covey_v1_RecordSummary__Output | null);
  /**
   * If the record in Consul names a different master than the one that runs the app, the data that
   * this other node has of each volume. Only Cluster.Records sets this field.
   */
  'volumes': (_covey_v1_DisputedVolume__Output)[];
  /**
   * Reason why `volumes` could not be determined. Empty if it could.
   */
  'volumesProblem': (string);
}
