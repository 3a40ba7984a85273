// Original file: proto/covey/v1/cluster.proto

import type { App as _covey_v1_App, App__Output as _covey_v1_App__Output } from '../../covey/v1/App.ts';
import type { AppNode as _covey_v1_AppNode, AppNode__Output as _covey_v1_AppNode__Output } from '../../covey/v1/AppNode.ts';
import type { AppContainer as _covey_v1_AppContainer, AppContainer__Output as _covey_v1_AppContainer__Output } from '../../covey/v1/AppContainer.ts';
import type { Volume as _covey_v1_Volume, Volume__Output as _covey_v1_Volume__Output } from '../../covey/v1/Volume.ts';
import type { PastRelease as _covey_v1_PastRelease, PastRelease__Output as _covey_v1_PastRelease__Output } from '../../covey/v1/PastRelease.ts';
import type { AppQuarantine as _covey_v1_AppQuarantine, AppQuarantine__Output as _covey_v1_AppQuarantine__Output } from '../../covey/v1/AppQuarantine.ts';
import type { LockHolder as _covey_v1_LockHolder, LockHolder__Output as _covey_v1_LockHolder__Output } from '../../covey/v1/LockHolder.ts';
import type { PastOperation as _covey_v1_PastOperation, PastOperation__Output as _covey_v1_PastOperation__Output } from '../../covey/v1/PastOperation.ts';
import type { AppImage as _covey_v1_AppImage, AppImage__Output as _covey_v1_AppImage__Output } from '../../covey/v1/AppImage.ts';
import type { Problem as _covey_v1_Problem, Problem__Output as _covey_v1_Problem__Output } from '../../covey/v1/Problem.ts';

export interface AppReply {
  /**
   * The app, as in AppsReply.
   */
  'app'?: (_covey_v1_App | null);
  /**
   * The app's master and slave.
   */
  'nodes'?: (_covey_v1_AppNode)[];
  /**
   * The app's containers on all nodes.
   */
  'containers'?: (_covey_v1_AppContainer)[];
  /**
   * The app's replicated volumes, as in VolumesReply.
   */
  'volumes'?: (_covey_v1_Volume)[];
  /**
   * The app's releases, oldest first, so the current one is last. Empty if the record or the
   * release list cannot be read.
   */
  'releases'?: (_covey_v1_PastRelease)[];
  /**
   * True if the master reported which snapshots and images of the releases it has.
   */
  'releasesKnown'?: (boolean);
  /**
   * Each entry of `details` as one line of text. Empty if the app is healthy.
   */
  'problems'?: (string)[];
  /**
   * Parts of the app's configuration that nodes have quarantined.
   */
  'quarantines'?: (_covey_v1_AppQuarantine)[];
  /**
   * The operation that holds the app's lock. Not set if the app is not locked.
   */
  'lock'?: (_covey_v1_LockHolder | null);
  /**
   * The app's most recent finished operation. Not set if there is none in the history.
   */
  'lastOperation'?: (_covey_v1_PastOperation | null);
  /**
   * The app's images for which a registry is known to have a newer version.
   */
  'outdated'?: (_covey_v1_AppImage)[];
  /**
   * The app's problems, including information that could not be read. An older peer sends only
   * `problems`.
   */
  'details'?: (_covey_v1_Problem)[];
}

export interface AppReply__Output {
  /**
   * The app, as in AppsReply.
   */
  'app': (_covey_v1_App__Output | null);
  /**
   * The app's master and slave.
   */
  'nodes': (_covey_v1_AppNode__Output)[];
  /**
   * The app's containers on all nodes.
   */
  'containers': (_covey_v1_AppContainer__Output)[];
  /**
   * The app's replicated volumes, as in VolumesReply.
   */
  'volumes': (_covey_v1_Volume__Output)[];
  /**
   * The app's releases, oldest first, so the current one is last. Empty if the record or the
   * release list cannot be read.
   */
  'releases': (_covey_v1_PastRelease__Output)[];
  /**
   * True if the master reported which snapshots and images of the releases it has.
   */
  'releasesKnown': (boolean);
  /**
   * Each entry of `details` as one line of text. Empty if the app is healthy.
   */
  'problems': (string)[];
  /**
   * Parts of the app's configuration that nodes have quarantined.
   */
  'quarantines': (_covey_v1_AppQuarantine__Output)[];
  /**
   * The operation that holds the app's lock. Not set if the app is not locked.
   */
  'lock': (_covey_v1_LockHolder__Output | null);
  /**
   * The app's most recent finished operation. Not set if there is none in the history.
   */
  'lastOperation': (_covey_v1_PastOperation__Output | null);
  /**
   * The app's images for which a registry is known to have a newer version.
   */
  'outdated': (_covey_v1_AppImage__Output)[];
  /**
   * The app's problems, including information that could not be read. An older peer sends only
   * `problems`.
   */
  'details': (_covey_v1_Problem__Output)[];
}
