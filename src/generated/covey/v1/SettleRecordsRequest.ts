// Original file: proto/covey/v1/cluster.proto


export interface SettleRecordsRequest {
  /**
   * Names of the apps whose conflicts to resolve. If empty, all conflicts are resolved.
   */
  'apps'?: (string)[];
  /**
   * If true, the record in Consul takes effect, and covey stops managing an app that has no record
   * there. If false, the last known record is written back to Consul.
   */
  'accept'?: (boolean);
}

export interface SettleRecordsRequest__Output {
  /**
   * Names of the apps whose conflicts to resolve. If empty, all conflicts are resolved.
   */
  'apps': (string)[];
  /**
   * If true, the record in Consul takes effect, and covey stops managing an app that has no record
   * there. If false, the last known record is written back to Consul.
   */
  'accept': (boolean);
}
