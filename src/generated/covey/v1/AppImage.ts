// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

/**
 * A registry image that a service runs, or that is the base image of a service's build.
 */
export interface AppImage {
  /**
   * Name of the app.
   */
  'app'?: (string);
  /**
   * Name of the service in the compose file.
   */
  'service'?: (string);
  /**
   * Image reference from the compose file or the Dockerfile, with build arguments resolved. Empty
   * if the service's base image is unknown.
   */
  'image'?: (string);
  /**
   * True if this is the base image of the service's build.
   */
  'base'?: (boolean);
  /**
   * Digest of the image in use, with the prefix `sha256:`. Empty if unknown.
   */
  'running'?: (string);
  /**
   * Digest of the image in the registry. Empty if unknown.
   */
  'newest'?: (string);
  /**
   * True if the registry has a different image than the one in use.
   */
  'outdated'?: (boolean);
  /**
   * True if the reference contains a digest, so the image can never be outdated.
   */
  'pinned'?: (boolean);
  /**
   * Reason why the image or one of its digests is unknown.
   */
  'error'?: (string);
  /**
   * Time of the registry query, in Unix milliseconds. 0 if the registry was not queried.
   */
  'askedAt'?: (number | string | Long);
}

/**
 * A registry image that a service runs, or that is the base image of a service's build.
 */
export interface AppImage__Output {
  /**
   * Name of the app.
   */
  'app': (string);
  /**
   * Name of the service in the compose file.
   */
  'service': (string);
  /**
   * Image reference from the compose file or the Dockerfile, with build arguments resolved. Empty
   * if the service's base image is unknown.
   */
  'image': (string);
  /**
   * True if this is the base image of the service's build.
   */
  'base': (boolean);
  /**
   * Digest of the image in use, with the prefix `sha256:`. Empty if unknown.
   */
  'running': (string);
  /**
   * Digest of the image in the registry. Empty if unknown.
   */
  'newest': (string);
  /**
   * True if the registry has a different image than the one in use.
   */
  'outdated': (boolean);
  /**
   * True if the reference contains a digest, so the image can never be outdated.
   */
  'pinned': (boolean);
  /**
   * Reason why the image or one of its digests is unknown.
   */
  'error': (string);
  /**
   * Time of the registry query, in Unix milliseconds. 0 if the registry was not queried.
   */
  'askedAt': (number);
}
