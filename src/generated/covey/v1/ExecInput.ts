// Original file: proto/covey/v1/cluster.proto

import type { ExecStart as _covey_v1_ExecStart, ExecStart__Output as _covey_v1_ExecStart__Output } from '../../covey/v1/ExecStart.ts';
import type { TerminalSize as _covey_v1_TerminalSize, TerminalSize__Output as _covey_v1_TerminalSize__Output } from '../../covey/v1/TerminalSize.ts';

/**
 * A request message of Cluster.Exec. Exactly one field must be set.
 */
export interface ExecInput {
  /**
   * The command to run. It must be set in the first message and in no other.
   */
  'start'?: (_covey_v1_ExecStart | null);
  /**
   * The next chunk of the command's standard input.
   */
  'stdin'?: (Buffer | Uint8Array | string);
  /**
   * The new size of the terminal.
   */
  'resize'?: (_covey_v1_TerminalSize | null);
  /**
   * The content of this message.
   */
  'input'?: "start"|"stdin"|"resize";
}

/**
 * A request message of Cluster.Exec. Exactly one field must be set.
 */
export interface ExecInput__Output {
  /**
   * The command to run. It must be set in the first message and in no other.
   */
  'start'?: (_covey_v1_ExecStart__Output | null);
  /**
   * The next chunk of the command's standard input.
   */
  'stdin'?: (Buffer);
  /**
   * The new size of the terminal.
   */
  'resize'?: (_covey_v1_TerminalSize__Output | null);
  /**
   * The content of this message.
   */
  'input'?: "start"|"stdin"|"resize";
}
