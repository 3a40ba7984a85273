// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

/**
 * A finished operation.
 */
export interface PastOperation {
  /**
   * Name of the app. For a migration, this is the target app.
   */
  'app'?: (string);
  /**
   * Type of the operation, as in Plan. Other values include "update", "maintenance on",
   * "maintenance off", and "cron NAME" for a cron job.
   */
  'operation'?: (string);
  /**
   * Request ID of the operation.
   */
  'id'?: (string);
  /**
   * Initiator of the operation: the name in the caller's certificate, "NAME (token ID)",
   * "event ID", or the caller's address if TLS is off. Empty if unknown.
   */
  'by'?: (string);
  /**
   * Node whose peer ran the operation.
   */
  'coordinator'?: (string);
  /**
   * Time of the request, in Unix milliseconds.
   */
  'begun'?: (number | string | Long);
  /**
   * Time at which the operation finished, in Unix milliseconds.
   */
  'ended'?: (number | string | Long);
  /**
   * "done", "failed" or "cancelled". A failed or cancelled operation was undone or never started.
   */
  'outcome'?: (string);
  /**
   * True if steps remain to be undone or, after a successful operation, to be cleaned up. They are
   * retried automatically.
   */
  'pending'?: (boolean);
  /**
   * Node that undid or finished the steps that the coordinator left incomplete. Empty if there were
   * none.
   */
  'endedBy'?: (string);
  /**
   * covey's error code. Empty if the operation succeeded.
   */
  'errorCode'?: (string);
  /**
   * The error message, truncated to 500 characters.
   */
  'errorMessage'?: (string);
  /**
   * The app's master before the operation. Empty if the app was new, if nothing was to be changed,
   * or if the master was not determined.
   */
  'fromMaster'?: (string);
  /**
   * The app's slave before the operation. Empty if it had none, and whenever `from_master` is
   * empty.
   */
  'fromSlave'?: (string);
  /**
   * The app's intended master after the operation.
   */
  'toMaster'?: (string);
  /**
   * The app's intended slave after the operation. Empty if there is none.
   */
  'toSlave'?: (string);
  /**
   * Hash of the git commit that the operation was to deploy.
   */
  'commit'?: (string);
  /**
   * Generation of the app's record, as in Outcome. 0 if nothing was committed or the record was
   * deleted.
   */
  'generation'?: (number | string | Long);
  /**
   * For a migration, the name of the source app.
   */
  'source'?: (string);
  /**
   * True if the operation was a failover, in which the new master started from its replicas.
   */
  'takeover'?: (boolean);
  /**
   * For a cron job, the last 500 characters of its output at most. Empty if the job failed.
   */
  'output'?: (string);
  /**
   * Time for which requests were held, in milliseconds. 0 if they were not held.
   */
  'held'?: (number | string | Long);
}

/**
 * A finished operation.
 */
export interface PastOperation__Output {
  /**
   * Name of the app. For a migration, this is the target app.
   */
  'app': (string);
  /**
   * Type of the operation, as in Plan. Other values include "update", "maintenance on",
   * "maintenance off", and "cron NAME" for a cron job.
   */
  'operation': (string);
  /**
   * Request ID of the operation.
   */
  'id': (string);
  /**
   * Initiator of the operation: the name in the caller's certificate, "NAME (token ID)",
   * "event ID", or the caller's address if TLS is off. Empty if unknown.
   */
  'by': (string);
  /**
   * Node whose peer ran the operation.
   */
  'coordinator': (string);
  /**
   * Time of the request, in Unix milliseconds.
   */
  'begun': (number);
  /**
   * Time at which the operation finished, in Unix milliseconds.
   */
  'ended': (number);
  /**
   * "done", "failed" or "cancelled". A failed or cancelled operation was undone or never started.
   */
  'outcome': (string);
  /**
   * True if steps remain to be undone or, after a successful operation, to be cleaned up. They are
   * retried automatically.
   */
  'pending': (boolean);
  /**
   * Node that undid or finished the steps that the coordinator left incomplete. Empty if there were
   * none.
   */
  'endedBy': (string);
  /**
   * covey's error code. Empty if the operation succeeded.
   */
  'errorCode': (string);
  /**
   * The error message, truncated to 500 characters.
   */
  'errorMessage': (string);
  /**
   * The app's master before the operation. Empty if the app was new, if nothing was to be changed,
   * or if the master was not determined.
   */
  'fromMaster': (string);
  /**
   * The app's slave before the operation. Empty if it had none, and whenever `from_master` is
   * empty.
   */
  'fromSlave': (string);
  /**
   * The app's intended master after the operation.
   */
  'toMaster': (string);
  /**
   * The app's intended slave after the operation. Empty if there is none.
   */
  'toSlave': (string);
  /**
   * Hash of the git commit that the operation was to deploy.
   */
  'commit': (string);
  /**
   * Generation of the app's record, as in Outcome. 0 if nothing was committed or the record was
   * deleted.
   */
  'generation': (number);
  /**
   * For a migration, the name of the source app.
   */
  'source': (string);
  /**
   * True if the operation was a failover, in which the new master started from its replicas.
   */
  'takeover': (boolean);
  /**
   * For a cron job, the last 500 characters of its output at most. Empty if the job failed.
   */
  'output': (string);
  /**
   * Time for which requests were held, in milliseconds. 0 if they were not held.
   */
  'held': (number);
}
