// Original file: proto/covey/v1/peer.proto


export interface NodeSnapshotsRequest {
  /**
   * The app's compose project. It selects all volumes whose names start with the project name and
   * "_".
   */
  'project'?: (string);
  /**
   * Full names of additional volumes to include.
   */
  'volumes'?: (string)[];
  /**
   * IDs of images to look for on this node.
   */
  'images'?: (string)[];
  /**
   * If true, the response also reports which of the images were pulled from a registry.
   */
  'origins'?: (boolean);
}

export interface NodeSnapshotsRequest__Output {
  /**
   * The app's compose project. It selects all volumes whose names start with the project name and
   * "_".
   */
  'project': (string);
  /**
   * Full names of additional volumes to include.
   */
  'volumes': (string)[];
  /**
   * IDs of images to look for on this node.
   */
  'images': (string)[];
  /**
   * If true, the response also reports which of the images were pulled from a registry.
   */
  'origins': (boolean);
}
