// Original file: proto/covey/v1/cluster.proto


// Original file: proto/covey/v1/cluster.proto

/**
 * An output stream of a container.
 */
export const _covey_v1_LogsEvent_Stream = {
  /**
   * Never sent.
   */
  STREAM_UNSPECIFIED: 'STREAM_UNSPECIFIED',
  /**
   * Standard output. If the container has a terminal, this includes all of its output.
   */
  STDOUT: 'STDOUT',
  /**
   * Standard error.
   */
  STDERR: 'STDERR',
} as const;

/**
 * An output stream of a container.
 */
export type _covey_v1_LogsEvent_Stream =
  /**
   * Never sent.
   */
  | 'STREAM_UNSPECIFIED'
  | 0
  /**
   * Standard output. If the container has a terminal, this includes all of its output.
   */
  | 'STDOUT'
  | 1
  /**
   * Standard error.
   */
  | 'STDERR'
  | 2

/**
 * An output stream of a container.
 */
export type _covey_v1_LogsEvent_Stream__Output = typeof _covey_v1_LogsEvent_Stream[keyof typeof _covey_v1_LogsEvent_Stream]

/**
 * A line of a container's log.
 */
export interface LogsEvent {
  /**
   * Name of the container.
   */
  'container'?: (string);
  /**
   * Name of the container's service in the compose file.
   */
  'service'?: (string);
  /**
   * The stream to which the line was written.
   */
  'stream'?: (_covey_v1_LogsEvent_Stream);
  /**
   * Time at which Docker received the line, according to the node's clock. The format is RFC 3339
   * in UTC with nine fractional digits.
   */
  'time'?: (string);
  /**
   * The raw line without its line ending, up to 64 KiB.
   */
  'line'?: (Buffer | Uint8Array | string);
  /**
   * True if the line continues in the next event of the same container and stream. Docker splits
   * long lines.
   */
  'partial'?: (boolean);
}

/**
 * A line of a container's log.
 */
export interface LogsEvent__Output {
  /**
   * Name of the container.
   */
  'container': (string);
  /**
   * Name of the container's service in the compose file.
   */
  'service': (string);
  /**
   * The stream to which the line was written.
   */
  'stream': (_covey_v1_LogsEvent_Stream__Output);
  /**
   * Time at which Docker received the line, according to the node's clock. The format is RFC 3339
   * in UTC with nine fractional digits.
   */
  'time': (string);
  /**
   * The raw line without its line ending, up to 64 KiB.
   */
  'line': (Buffer);
  /**
   * True if the line continues in the next event of the same container and stream. Docker splits
   * long lines.
   */
  'partial': (boolean);
}
