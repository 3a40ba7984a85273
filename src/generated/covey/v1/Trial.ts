// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

/**
 * A preview: an app that runs another branch of the same repository as a copy of an existing app.
 */
export interface Trial {
  /**
   * Name of the original app. Required.
   */
  'of'?: (string);
  /**
   * Prefix for the original app's host names. For example, "cart" turns shop.example.com into
   * cart.shop.example.com. If empty, it is derived from the branch name.
   */
  'label'?: (string);
  /**
   * Time at which the preview and its data are destroyed, in Unix milliseconds. 0 means that it
   * does not expire. In either case, it is destroyed when its branch is deleted.
   */
  'until'?: (number | string | Long);
}

/**
 * A preview: an app that runs another branch of the same repository as a copy of an existing app.
 */
export interface Trial__Output {
  /**
   * Name of the original app. Required.
   */
  'of': (string);
  /**
   * Prefix for the original app's host names. For example, "cart" turns shop.example.com into
   * cart.shop.example.com. If empty, it is derived from the branch name.
   */
  'label': (string);
  /**
   * Time at which the preview and its data are destroyed, in Unix milliseconds. 0 means that it
   * does not expire. In either case, it is destroyed when its branch is deleted.
   */
  'until': (number);
}
