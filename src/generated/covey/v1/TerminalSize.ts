// Original file: proto/covey/v1/cluster.proto


/**
 * The size of a terminal.
 */
export interface TerminalSize {
  /**
   * Height in lines.
   */
  'rows'?: (number);
  /**
   * Width in characters.
   */
  'columns'?: (number);
}

/**
 * The size of a terminal.
 */
export interface TerminalSize__Output {
  /**
   * Height in lines.
   */
  'rows': (number);
  /**
   * Width in characters.
   */
  'columns': (number);
}
