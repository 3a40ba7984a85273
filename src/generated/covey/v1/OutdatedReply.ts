// Original file: proto/covey/v1/cluster.proto

import type { AppImage as _covey_v1_AppImage, AppImage__Output as _covey_v1_AppImage__Output } from '../../covey/v1/AppImage.ts';
import type { Problem as _covey_v1_Problem, Problem__Output as _covey_v1_Problem__Output } from '../../covey/v1/Problem.ts';

export interface OutdatedReply {
  /**
   * The images, sorted by app and service.
   */
  'images'?: (_covey_v1_AppImage)[];
  /**
   * Each entry of `details` as one line of text.
   */
  'problems'?: (string)[];
  /**
   * The apps whose images could not be checked. An older peer sends only `problems`.
   */
  'details'?: (_covey_v1_Problem)[];
}

export interface OutdatedReply__Output {
  /**
   * The images, sorted by app and service.
   */
  'images': (_covey_v1_AppImage__Output)[];
  /**
   * Each entry of `details` as one line of text.
   */
  'problems': (string)[];
  /**
   * The apps whose images could not be checked. An older peer sends only `problems`.
   */
  'details': (_covey_v1_Problem__Output)[];
}
