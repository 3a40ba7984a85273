// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

/**
 * A current or earlier release of an app.
 */
export interface PastRelease {
  /**
   * ID of the release, for use in `RollbackRequest.to`.
   */
  'deployId'?: (string);
  /**
   * Time of the deploy in Unix milliseconds. 0 if the release's record contains no valid date.
   */
  'deployedAt'?: (number | string | Long);
  /**
   * Hash of the release's git commit.
   */
  'commit'?: (string);
  /**
   * Node that ran the release.
   */
  'master'?: (string);
  /**
   * Time at which another release replaced this one, in Unix milliseconds. 0 for the current
   * release.
   */
  'endedAt'?: (number | string | Long);
  /**
   * Snapshots of the app's volumes from the time when the release was replaced.
   */
  'snapshots'?: (string)[];
  /**
   * The entries of `snapshots` that the app's master does not have.
   */
  'missing'?: (string)[];
  /**
   * True if the app's master has all images of the release. Otherwise a rollback fetches them from
   * `images_from`, or pulls and builds them again if that field is empty.
   */
  'hasImages'?: (boolean);
  /**
   * If the release ended with a move, the new master. The next entry is then the same release on
   * that node. Empty if the release was replaced or is still running.
   */
  'movedTo'?: (string);
  /**
   * Node that has the images that are missing on the app's master. Empty if none are missing or no
   * live node can provide them.
   */
  'imagesFrom'?: (string);
  /**
   * Name of the app.
   */
  'app'?: (string);
}

/**
 * A current or earlier release of an app.
 */
export interface PastRelease__Output {
  /**
   * ID of the release, for use in `RollbackRequest.to`.
   */
  'deployId': (string);
  /**
   * Time of the deploy in Unix milliseconds. 0 if the release's record contains no valid date.
   */
  'deployedAt': (number);
  /**
   * Hash of the release's git commit.
   */
  'commit': (string);
  /**
   * Node that ran the release.
   */
  'master': (string);
  /**
   * Time at which another release replaced this one, in Unix milliseconds. 0 for the current
   * release.
   */
  'endedAt': (number);
  /**
   * Snapshots of the app's volumes from the time when the release was replaced.
   */
  'snapshots': (string)[];
  /**
   * The entries of `snapshots` that the app's master does not have.
   */
  'missing': (string)[];
  /**
   * True if the app's master has all images of the release. Otherwise a rollback fetches them from
   * `images_from`, or pulls and builds them again if that field is empty.
   */
  'hasImages': (boolean);
  /**
   * If the release ended with a move, the new master. The next entry is then the same release on
   * that node. Empty if the release was replaced or is still running.
   */
  'movedTo': (string);
  /**
   * Node that has the images that are missing on the app's master. Empty if none are missing or no
   * live node can provide them.
   */
  'imagesFrom': (string);
  /**
   * Name of the app.
   */
  'app': (string);
}
