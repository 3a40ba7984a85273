// Original file: proto/covey/v1/cluster.proto

import type { AppRef as _covey_v1_AppRef, AppRef__Output as _covey_v1_AppRef__Output } from '../../covey/v1/AppRef.ts';

export interface MigrateRequest {
  /**
   * App to copy the data from. Its master must be alive. Required.
   */
  'source'?: (_covey_v1_AppRef | null);
  /**
   * App to copy the data to. It must differ from the source, and its master must be alive. If it
   * has no `name`, at least one of `repo` and `branch` is required, and the other defaults to that
   * of the source.
   */
  'target'?: (_covey_v1_AppRef | null);
  /**
   * If true, the target's update.sh is skipped. By default it runs after post_migrate.sh.
   */
  'noUpdate'?: (boolean);
  /**
   * If true, the call waits for the locks of both apps instead of failing with ABORTED.
   */
  'wait'?: (boolean);
  /**
   * If true, the stream finishes with the plan and nothing is changed.
   */
  'planOnly'?: (boolean);
  /**
   * Idempotency key, as in DeployRequest: requests with the same ID are executed only once.
   */
  'requestId'?: (string);
}

export interface MigrateRequest__Output {
  /**
   * App to copy the data from. Its master must be alive. Required.
   */
  'source': (_covey_v1_AppRef__Output | null);
  /**
   * App to copy the data to. It must differ from the source, and its master must be alive. If it
   * has no `name`, at least one of `repo` and `branch` is required, and the other defaults to that
   * of the source.
   */
  'target': (_covey_v1_AppRef__Output | null);
  /**
   * If true, the target's update.sh is skipped. By default it runs after post_migrate.sh.
   */
  'noUpdate': (boolean);
  /**
   * If true, the call waits for the locks of both apps instead of failing with ABORTED.
   */
  'wait': (boolean);
  /**
   * If true, the stream finishes with the plan and nothing is changed.
   */
  'planOnly': (boolean);
  /**
   * Idempotency key, as in DeployRequest: requests with the same ID are executed only once.
   */
  'requestId': (string);
}
