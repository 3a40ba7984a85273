// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

/**
 * A status problem, a status notice or a warning of an operation. Programs should use these fields
 * and not parse `message`, whose wording can change in any version.
 */
export interface Problem {
  /**
   * The category, for example "replica". docs/reference/problems.md lists the values.
   */
  'kind'?: (string);
  /**
   * The condition within the category, for example "replica-late".
   */
  'reason'?: (string);
  /**
   * "error" for a status problem, "warning" for a warning of an operation, "notice" for a status
   * notice.
   */
  'severity'?: (string);
  /**
   * The full name of the affected app. Empty if the problem does not concern a single app.
   */
  'app'?: (string);
  /**
   * The affected node. Empty if the problem does not concern a single node.
   */
  'node'?: (string);
  /**
   * The full name of the affected volume. Empty if the problem does not concern a single volume.
   */
  'volume'?: (string);
  /**
   * Any other affected object, for example a container, a host name or a check of `covey doctor`.
   * Together with `kind`, `reason`, `app`, `node` and `volume`, it identifies the problem.
   */
  'subject'?: (string);
  /**
   * When this peer first saw the problem, in Unix milliseconds. 0 for a warning of an operation,
   * and for a problem that Status has not reported.
   */
  'since'?: (number | string | Long);
  /**
   * One-line description of the problem, for display.
   */
  'message'?: (string);
  /**
   * The recommended action, usually with a command. Empty if no action is needed.
   */
  'fix'?: (string);
}

/**
 * A status problem, a status notice or a warning of an operation. Programs should use these fields
 * and not parse `message`, whose wording can change in any version.
 */
export interface Problem__Output {
  /**
   * The category, for example "replica". docs/reference/problems.md lists the values.
   */
  'kind': (string);
  /**
   * The condition within the category, for example "replica-late".
   */
  'reason': (string);
  /**
   * "error" for a status problem, "warning" for a warning of an operation, "notice" for a status
   * notice.
   */
  'severity': (string);
  /**
   * The full name of the affected app. Empty if the problem does not concern a single app.
   */
  'app': (string);
  /**
   * The affected node. Empty if the problem does not concern a single node.
   */
  'node': (string);
  /**
   * The full name of the affected volume. Empty if the problem does not concern a single volume.
   */
  'volume': (string);
  /**
   * Any other affected object, for example a container, a host name or a check of `covey doctor`.
   * Together with `kind`, `reason`, `app`, `node` and `volume`, it identifies the problem.
   */
  'subject': (string);
  /**
   * When this peer first saw the problem, in Unix milliseconds. 0 for a warning of an operation,
   * and for a problem that Status has not reported.
   */
  'since': (number);
  /**
   * One-line description of the problem, for display.
   */
  'message': (string);
  /**
   * The recommended action, usually with a command. Empty if no action is needed.
   */
  'fix': (string);
}
