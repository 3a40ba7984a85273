// Original file: proto/covey/v1/peer.proto

import type { Long } from '@grpc/proto-loader';

/**
 * A key and its value in a node's gossip state.
 */
export interface GossipEntry {
  /**
   * Key of the entry. A node's state contains at most one entry for each key.
   */
  'key'?: (string);
  /**
   * Version of the change that wrote the entry. A node numbers its changes from 1 in each
   * incarnation.
   */
  'version'?: (number | string | Long);
  /**
   * The value as JSON. Not set if the key was deleted.
   */
  'value'?: (string);
  '_value'?: "value";
}

/**
 * A key and its value in a node's gossip state.
 */
export interface GossipEntry__Output {
  /**
   * Key of the entry. A node's state contains at most one entry for each key.
   */
  'key': (string);
  /**
   * Version of the change that wrote the entry. A node numbers its changes from 1 in each
   * incarnation.
   */
  'version': (number);
  /**
   * The value as JSON. Not set if the key was deleted.
   */
  'value'?: (string);
  '_value'?: "value";
}
