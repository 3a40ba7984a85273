// Original file: proto/covey/v1/cluster.proto

import type { Trial as _covey_v1_Trial, Trial__Output as _covey_v1_Trial__Output } from '../../covey/v1/Trial.ts';

export interface DeployRequest {
  /**
   * URL of the git repository: ssh://, https://, http://, git:// or user@host:path. Required.
   */
  'repo'?: (string);
  /**
   * Branch or tag. Required.
   */
  'branch'?: (string);
  /**
   * Live node that will run the app. If empty, the app stays on its current master. Required for a
   * new app and for a failover.
   */
  'master'?: (string);
  /**
   * Live node that will store the app's replicas. It must differ from the master. If empty, the app
   * gets no slave, unless `master` is empty too, in which case it keeps its current slave.
   */
  'slave'?: (string);
  /**
   * If true, the release's update.sh runs before the app starts.
   */
  'update'?: (boolean);
  /**
   * If true, the call waits for the app's lock instead of failing with ABORTED.
   */
  'wait'?: (boolean);
  /**
   * If true, the stream finishes with the plan and nothing is changed. To compute the plan, a node
   * fetches the release, inspects it and removes it again. Cluster.Plan sets this field
   * automatically.
   */
  'planOnly'?: (boolean);
  /**
   * Idempotency key: requests with the same ID are executed only once. It consists of up to 64
   * letters, digits and "-", and becomes the release's `deploy_id`. If empty, the peer generates
   * one.
   */
  'requestId'?: (string);
  /**
   * If true, the deploy is a failover: `master` starts the app from its newest replicas because the
   * current master is lost. The app loses all later writes, so check the age of the replicas in the
   * plan's warnings first. The request is rejected while the current master is alive.
   */
  'fromReplica'?: (boolean);
  /**
   * If true, the running commit is deployed instead of the head of the branch. Fails with NOT_FOUND
   * for a new app, and with FAILED_PRECONDITION if the app's record contains no commit.
   */
  'sameCommit'?: (boolean);
  /**
   * If true, the latest images and base images are pulled. Combined only with `same_commit`, this
   * makes the deploy an update, which does nothing if all images are up to date. A deploy without
   * `same_commit` pulls the latest images anyway.
   */
  'newestImages'?: (boolean);
  /**
   * Deploys the app as a preview of another app. If not set, a preview stays a preview and a
   * regular app stays a regular app.
   */
  'trial'?: (_covey_v1_Trial | null);
}

export interface DeployRequest__Output {
  /**
   * URL of the git repository: ssh://, https://, http://, git:// or user@host:path. Required.
   */
  'repo': (string);
  /**
   * Branch or tag. Required.
   */
  'branch': (string);
  /**
   * Live node that will run the app. If empty, the app stays on its current master. Required for a
   * new app and for a failover.
   */
  'master': (string);
  /**
   * Live node that will store the app's replicas. It must differ from the master. If empty, the app
   * gets no slave, unless `master` is empty too, in which case it keeps its current slave.
   */
  'slave': (string);
  /**
   * If true, the release's update.sh runs before the app starts.
   */
  'update': (boolean);
  /**
   * If true, the call waits for the app's lock instead of failing with ABORTED.
   */
  'wait': (boolean);
  /**
   * If true, the stream finishes with the plan and nothing is changed. To compute the plan, a node
   * fetches the release, inspects it and removes it again. Cluster.Plan sets this field
   * automatically.
   */
  'planOnly': (boolean);
  /**
   * Idempotency key: requests with the same ID are executed only once. It consists of up to 64
   * letters, digits and "-", and becomes the release's `deploy_id`. If empty, the peer generates
   * one.
   */
  'requestId': (string);
  /**
   * If true, the deploy is a failover: `master` starts the app from its newest replicas because the
   * current master is lost. The app loses all later writes, so check the age of the replicas in the
   * plan's warnings first. The request is rejected while the current master is alive.
   */
  'fromReplica': (boolean);
  /**
   * If true, the running commit is deployed instead of the head of the branch. Fails with NOT_FOUND
   * for a new app, and with FAILED_PRECONDITION if the app's record contains no commit.
   */
  'sameCommit': (boolean);
  /**
   * If true, the latest images and base images are pulled. Combined only with `same_commit`, this
   * makes the deploy an update, which does nothing if all images are up to date. A deploy without
   * `same_commit` pulls the latest images anyway.
   */
  'newestImages': (boolean);
  /**
   * Deploys the app as a preview of another app. If not set, a preview stays a preview and a
   * regular app stays a regular app.
   */
  'trial': (_covey_v1_Trial__Output | null);
}
