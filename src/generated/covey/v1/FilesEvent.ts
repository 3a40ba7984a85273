// Original file: proto/covey/v1/cluster.proto

import type { FileEntry as _covey_v1_FileEntry, FileEntry__Output as _covey_v1_FileEntry__Output } from '../../covey/v1/FileEntry.ts';

/**
 * A directory entry or the next chunk of a file. Exactly one field is set.
 */
export interface FilesEvent {
  /**
   * An entry of the directory.
   */
  'entry'?: (_covey_v1_FileEntry | null);
  /**
   * The next chunk of the file. An empty file is sent as one empty chunk.
   */
  'data'?: (Buffer | Uint8Array | string);
  /**
   * The content of this message.
   */
  'event'?: "entry"|"data";
}

/**
 * A directory entry or the next chunk of a file. Exactly one field is set.
 */
export interface FilesEvent__Output {
  /**
   * An entry of the directory.
   */
  'entry'?: (_covey_v1_FileEntry__Output | null);
  /**
   * The next chunk of the file. An empty file is sent as one empty chunk.
   */
  'data'?: (Buffer);
  /**
   * The content of this message.
   */
  'event'?: "entry"|"data";
}
