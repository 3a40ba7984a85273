// Original file: proto/covey/v1/peer.proto


export interface ReleaseRequest {
  /**
   * Name of the app.
   */
  'app'?: (string);
  /**
   * Name of the release directory within the deploy root. It must belong to the app.
   */
  'folder'?: (string);
  /**
   * If true, only the contents of the release's .git directory are sent, from which the caller
   * checks out the files. An older peer ignores this field and sends the complete directory.
   */
  'gitOnly'?: (boolean);
}

export interface ReleaseRequest__Output {
  /**
   * Name of the app.
   */
  'app': (string);
  /**
   * Name of the release directory within the deploy root. It must belong to the app.
   */
  'folder': (string);
  /**
   * If true, only the contents of the release's .git directory are sent, from which the caller
   * checks out the files. An older peer ignores this field and sends the complete directory.
   */
  'gitOnly': (boolean);
}
