// Original file: proto/covey/v1/peer.proto

import type { Long } from '@grpc/proto-loader';

/**
 * A chunk of a tar archive of the release directory, or the end marker of that archive.
 */
export interface ReleaseChunk {
  /**
   * The next chunk of the archive.
   */
  'data'?: (Buffer | Uint8Array | string);
  /**
   * Total length of the archive, in bytes. It is the only field of the last message. An archive
   * without it is truncated.
   */
  'total'?: (number | string | Long);
}

/**
 * A chunk of a tar archive of the release directory, or the end marker of that archive.
 */
export interface ReleaseChunk__Output {
  /**
   * The next chunk of the archive.
   */
  'data': (Buffer);
  /**
   * Total length of the archive, in bytes. It is the only field of the last message. An archive
   * without it is truncated.
   */
  'total': (number);
}
