// Original file: proto/covey/v1/cluster.proto


/**
 * A response message of Cluster.Exec. Exactly one field is set.
 */
export interface ExecOutput {
  /**
   * The next chunk of the command's standard output. With a terminal, this includes all output.
   */
  'stdout'?: (Buffer | Uint8Array | string);
  /**
   * The next chunk of the command's standard error.
   */
  'stderr'?: (Buffer | Uint8Array | string);
  /**
   * The command's exit code, in the last message. 126 or 127 means that the command could not be
   * started, and the output contains the reason.
   */
  'exitCode'?: (number);
  /**
   * The content of this message.
   */
  'output'?: "stdout"|"stderr"|"exitCode";
}

/**
 * A response message of Cluster.Exec. Exactly one field is set.
 */
export interface ExecOutput__Output {
  /**
   * The next chunk of the command's standard output. With a terminal, this includes all output.
   */
  'stdout'?: (Buffer);
  /**
   * The next chunk of the command's standard error.
   */
  'stderr'?: (Buffer);
  /**
   * The command's exit code, in the last message. 126 or 127 means that the command could not be
   * started, and the output contains the reason.
   */
  'exitCode'?: (number);
  /**
   * The content of this message.
   */
  'output'?: "stdout"|"stderr"|"exitCode";
}
