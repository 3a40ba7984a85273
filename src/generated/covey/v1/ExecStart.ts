// Original file: proto/covey/v1/cluster.proto

import type { TerminalSize as _covey_v1_TerminalSize, TerminalSize__Output as _covey_v1_TerminalSize__Output } from '../../covey/v1/TerminalSize.ts';

/**
 * The command that Cluster.Exec runs, and its container.
 */
export interface ExecStart {
  /**
   * Name of the app. Required.
   */
  'app'?: (string);
  /**
   * Compose service in which to run the command. If it has several containers, the first running
   * one by name is used. May be empty if the app has only one service.
   */
  'service'?: (string);
  /**
   * Name of the container. If empty, `service` selects it.
   */
  'container'?: (string);
  /**
   * The program and its arguments. They are not interpreted by a shell. Required.
   */
  'argv'?: (string)[];
  /**
   * If true, a terminal is allocated, and all output is sent as standard output.
   */
  'tty'?: (boolean);
  /**
   * Additional environment variables, each as "NAME=value".
   */
  'environment'?: (string)[];
  /**
   * User or "user:group" to run the command as, by name or numeric ID. Defaults to the container's
   * user.
   */
  'user'?: (string);
  /**
   * Initial size of the terminal.
   */
  'size'?: (_covey_v1_TerminalSize | null);
  /**
   * Node on which to run the command, which must run services of the app. Defaults to the master.
   */
  'node'?: (string);
}

/**
 * The command that Cluster.Exec runs, and its container.
 */
export interface ExecStart__Output {
  /**
   * Name of the app. Required.
   */
  'app': (string);
  /**
   * Compose service in which to run the command. If it has several containers, the first running
   * one by name is used. May be empty if the app has only one service.
   */
  'service': (string);
  /**
   * Name of the container. If empty, `service` selects it.
   */
  'container': (string);
  /**
   * The program and its arguments. They are not interpreted by a shell. Required.
   */
  'argv': (string)[];
  /**
   * If true, a terminal is allocated, and all output is sent as standard output.
   */
  'tty': (boolean);
  /**
   * Additional environment variables, each as "NAME=value".
   */
  'environment': (string)[];
  /**
   * User or "user:group" to run the command as, by name or numeric ID. Defaults to the container's
   * user.
   */
  'user': (string);
  /**
   * Initial size of the terminal.
   */
  'size': (_covey_v1_TerminalSize__Output | null);
  /**
   * Node on which to run the command, which must run services of the app. Defaults to the master.
   */
  'node': (string);
}
