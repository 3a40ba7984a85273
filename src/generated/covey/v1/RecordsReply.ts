// Original file: proto/covey/v1/cluster.proto

import type { DisputedRecord as _covey_v1_DisputedRecord, DisputedRecord__Output as _covey_v1_DisputedRecord__Output } from '../../covey/v1/DisputedRecord.ts';

export interface RecordsReply {
  /**
   * The record conflicts, sorted by app name.
   */
  'records'?: (_covey_v1_DisputedRecord)[];
}

export interface RecordsReply__Output {
  /**
   * The record conflicts, sorted by app name.
   */
  'records': (_covey_v1_DisputedRecord__Output)[];
}
