// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

// Original file: proto/covey/v1/cluster.proto

/**
 * The type of a directory entry.
 */
export const _covey_v1_FileEntry_Kind = {
  /**
   * Never sent.
   */
  KIND_UNSPECIFIED: 'KIND_UNSPECIFIED',
  /**
   * A regular file.
   */
  FILE: 'FILE',
  /**
   * A directory.
   */
  FOLDER: 'FOLDER',
  /**
   * A symbolic link. Cluster.Files does not follow it.
   */
  LINK: 'LINK',
  /**
   * A socket, a pipe or a device.
   */
  OTHER: 'OTHER',
} as const;

/**
 * The type of a directory entry.
 */
export type _covey_v1_FileEntry_Kind =
  /**
   * Never sent.
   */
  | 'KIND_UNSPECIFIED'
  | 0
  /**
   * A regular file.
   */
  | 'FILE'
  | 1
  /**
   * A directory.
   */
  | 'FOLDER'
  | 2
  /**
   * A symbolic link. Cluster.Files does not follow it.
   */
  | 'LINK'
  | 3
  /**
   * A socket, a pipe or a device.
   */
  | 'OTHER'
  | 4

/**
 * The type of a directory entry.
 */
export type _covey_v1_FileEntry_Kind__Output = typeof _covey_v1_FileEntry_Kind[keyof typeof _covey_v1_FileEntry_Kind]

/**
 * An entry of a directory.
 */
export interface FileEntry {
  /**
   * Name of the entry within the directory.
   */
  'name'?: (string);
  /**
   * Type of the entry.
   */
  'kind'?: (_covey_v1_FileEntry_Kind);
  /**
   * For a file, its size in bytes.
   */
  'size'?: (number | string | Long);
  /**
   * Time of the last modification, in Unix milliseconds.
   */
  'modifiedAt'?: (number | string | Long);
}

/**
 * An entry of a directory.
 */
export interface FileEntry__Output {
  /**
   * Name of the entry within the directory.
   */
  'name': (string);
  /**
   * Type of the entry.
   */
  'kind': (_covey_v1_FileEntry_Kind__Output);
  /**
   * For a file, its size in bytes.
   */
  'size': (number);
  /**
   * Time of the last modification, in Unix milliseconds.
   */
  'modifiedAt': (number);
}
