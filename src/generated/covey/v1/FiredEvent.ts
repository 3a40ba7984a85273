// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

/**
 * A Consul event and its state.
 */
export interface FiredEvent {
  /**
   * Consul's ID of the event, which is also the request ID of its operation.
   */
  'id'?: (string);
  /**
   * Name of the event. Empty if a peer handled the event without recording it first.
   */
  'name'?: (string);
  /**
   * Payload of the event, as it was fired.
   */
  'payload'?: (string);
  /**
   * Names of the affected apps, as far as they can be derived from the event alone.
   */
  'apps'?: (string)[];
  /**
   * "fired" (no peer has recorded the event yet), "queued", "running", "abandoned" (the peer that
   * ran it died, and another one will restart it), "done" or "failed".
   */
  'state'?: (string);
  /**
   * Node that is running or ran the event. For a queued event, the node that recorded it. For a
   * fired event, the node that fired it.
   */
  'node'?: (string);
  /**
   * Time of the last state change, in Unix milliseconds.
   */
  'since'?: (number | string | Long);
  /**
   * For a failed event, covey's error code. Empty if unknown.
   */
  'errorCode'?: (string);
  /**
   * For a failed event, the error message, truncated to 500 characters.
   */
  'errorMessage'?: (string);
}

/**
 * A Consul event and its state.
 */
export interface FiredEvent__Output {
  /**
   * Consul's ID of the event, which is also the request ID of its operation.
   */
  'id': (string);
  /**
   * Name of the event. Empty if a peer handled the event without recording it first.
   */
  'name': (string);
  /**
   * Payload of the event, as it was fired.
   */
  'payload': (string);
  /**
   * Names of the affected apps, as far as they can be derived from the event alone.
   */
  'apps': (string)[];
  /**
   * "fired" (no peer has recorded the event yet), "queued", "running", "abandoned" (the peer that
   * ran it died, and another one will restart it), "done" or "failed".
   */
  'state': (string);
  /**
   * Node that is running or ran the event. For a queued event, the node that recorded it. For a
   * fired event, the node that fired it.
   */
  'node': (string);
  /**
   * Time of the last state change, in Unix milliseconds.
   */
  'since': (number);
  /**
   * For a failed event, covey's error code. Empty if unknown.
   */
  'errorCode': (string);
  /**
   * For a failed event, the error message, truncated to 500 characters.
   */
  'errorMessage': (string);
}
