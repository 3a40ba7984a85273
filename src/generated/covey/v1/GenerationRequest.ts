// Original file: proto/covey/v1/peer.proto

import type { Long } from '@grpc/proto-loader';

export interface GenerationRequest {
  /**
   * Name of the app.
   */
  'app'?: (string);
  /**
   * Generation of the record (Consul's ModifyIndex) to wait for. 0 waits for the record's removal.
   */
  'generation'?: (number | string | Long);
}

export interface GenerationRequest__Output {
  /**
   * Name of the app.
   */
  'app': (string);
  /**
   * Generation of the record (Consul's ModifyIndex) to wait for. 0 waits for the record's removal.
   */
  'generation': (number);
}
