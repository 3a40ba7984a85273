// Original file: proto/covey/v1/peer.proto

import type { Long } from '@grpc/proto-loader';

export interface StepRequest {
  /**
   * Name of the app.
   */
  'app'?: (string);
  /**
   * Fencing number of the app's lock. A node rejects a number that is lower than one it has already
   * seen for this app.
   */
  'fence'?: (number | string | Long);
  /**
   * ID of the operation that this step belongs to.
   */
  'operationId'?: (string);
  /**
   * The step's action as JSON (see src/plan/actions/table.ts). The receiving node validates it.
   */
  'action'?: (string);
  /**
   * For UndoStep, the action's result as JSON, if it is known.
   */
  'result'?: (string);
}

export interface StepRequest__Output {
  /**
   * Name of the app.
   */
  'app': (string);
  /**
   * Fencing number of the app's lock. A node rejects a number that is lower than one it has already
   * seen for this app.
   */
  'fence': (number);
  /**
   * ID of the operation that this step belongs to.
   */
  'operationId': (string);
  /**
   * The step's action as JSON (see src/plan/actions/table.ts). The receiving node validates it.
   */
  'action': (string);
  /**
   * For UndoStep, the action's result as JSON, if it is known.
   */
  'result': (string);
}
