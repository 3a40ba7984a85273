// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

/**
 * A cluster event. docs/guides/webhooks.md lists the kinds and their details.
 */
export interface Occurrence {
  /**
   * Kind of the event, for example "node.lost".
   */
  'kind'?: (string);
  /**
   * Time at which the event was observed, in Unix milliseconds. For an operation, this is the time
   * at which the event actually happened.
   */
  'at'?: (number | string | Long);
  /**
   * Name of the affected app. Empty if there is none.
   */
  'app'?: (string);
  /**
   * Name of the affected node. Empty if there is none.
   */
  'node'?: (string);
  /**
   * One-sentence description of the event, for display.
   */
  'text'?: (string);
  /**
   * Additional fields, which depend on the kind.
   */
  'details'?: ({[key: string]: string});
}

/**
 * A cluster event. docs/guides/webhooks.md lists the kinds and their details.
 */
export interface Occurrence__Output {
  /**
   * Kind of the event, for example "node.lost".
   */
  'kind': (string);
  /**
   * Time at which the event was observed, in Unix milliseconds. For an operation, this is the time
   * at which the event actually happened.
   */
  'at': (number);
  /**
   * Name of the affected app. Empty if there is none.
   */
  'app': (string);
  /**
   * Name of the affected node. Empty if there is none.
   */
  'node': (string);
  /**
   * One-sentence description of the event, for display.
   */
  'text': (string);
  /**
   * Additional fields, which depend on the kind.
   */
  'details': ({[key: string]: string});
}
