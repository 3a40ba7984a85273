// Original file: proto/covey/v1/cluster.proto


export interface EventsRequest {
  /**
   * Number of most recent events to return, from 1 to 1000. 0 selects the default of 20.
   */
  'limit'?: (number);
}

export interface EventsRequest__Output {
  /**
   * Number of most recent events to return, from 1 to 1000. 0 selects the default of 20.
   */
  'limit': (number);
}
