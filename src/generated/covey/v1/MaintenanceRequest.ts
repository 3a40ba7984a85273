// Original file: proto/covey/v1/cluster.proto


export interface MaintenanceRequest {
  /**
   * Name of the app.
   */
  'app'?: (string);
  /**
   * True turns maintenance mode on, and false turns it off.
   */
  'on'?: (boolean);
}

export interface MaintenanceRequest__Output {
  /**
   * Name of the app.
   */
  'app': (string);
  /**
   * True turns maintenance mode on, and false turns it off.
   */
  'on': (boolean);
}
