// Original file: proto/covey/v1/peer.proto


export interface PushedRequest {
  /**
   * Name of the app.
   */
  'app'?: (string);
  /**
   * Full hash of the requested commit.
   */
  'commit'?: (string);
  /**
   * Hash of a commit that the caller already has, including its ancestors. Empty if there is none.
   */
  'known'?: (string);
}

export interface PushedRequest__Output {
  /**
   * Name of the app.
   */
  'app': (string);
  /**
   * Full hash of the requested commit.
   */
  'commit': (string);
  /**
   * Hash of a commit that the caller already has, including its ancestors. Empty if there is none.
   */
  'known': (string);
}
