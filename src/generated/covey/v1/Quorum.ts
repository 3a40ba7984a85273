// Original file: proto/covey/v1/cluster.proto


/**
 * A quorum service, which works as long as a majority of its members is healthy.
 */
export interface Quorum {
  /**
   * Name of the service in the compose file.
   */
  'service'?: (string);
  /**
   * Number of members. Each of the service's nodes runs one.
   */
  'members'?: (number);
  /**
   * Number of healthy members.
   */
  'well'?: (number);
  /**
   * Number of healthy members that the service needs to accept writes.
   */
  'needed'?: (number);
}

/**
 * A quorum service, which works as long as a majority of its members is healthy.
 */
export interface Quorum__Output {
  /**
   * Name of the service in the compose file.
   */
  'service': (string);
  /**
   * Number of members. Each of the service's nodes runs one.
   */
  'members': (number);
  /**
   * Number of healthy members.
   */
  'well': (number);
  /**
   * Number of healthy members that the service needs to accept writes.
   */
  'needed': (number);
}
