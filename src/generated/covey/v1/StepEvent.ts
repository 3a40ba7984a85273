// Original file: proto/covey/v1/peer.proto


/**
 * A progress update of a step, a backup transfer or a test restore.
 */
export interface StepEvent {
  /**
   * Percentage completed, from 0 to 100. -1 if unknown.
   */
  'percent'?: (number);
  /**
   * The step's latest line of output. May be empty.
   */
  'detail'?: (string);
  /**
   * The step's result as JSON. It is set only in the last message.
   */
  'result'?: (string);
  /**
   * For TryBackup, the current phase: "load", "start", "ask" or "clear".
   */
  'part'?: (string);
}

/**
 * A progress update of a step, a backup transfer or a test restore.
 */
export interface StepEvent__Output {
  /**
   * Percentage completed, from 0 to 100. -1 if unknown.
   */
  'percent': (number);
  /**
   * The step's latest line of output. May be empty.
   */
  'detail': (string);
  /**
   * The step's result as JSON. It is set only in the last message.
   */
  'result': (string);
  /**
   * For TryBackup, the current phase: "load", "start", "ask" or "clear".
   */
  'part': (string);
}
